package catalog

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
)

// ErrMalformed marks a command, result or snapshot that this build cannot read: damaged, or of a newer format.
var ErrMalformed = errors.New("catalog: malformed")

// Command is one change of the catalog. The commands of this package are the only ones.
//
// A new command needs a kind, an entry in commands, and put and get methods that handle the same
// fields in the same order. The encoding has no field tags and Decode rejects trailing bytes, so
// adding a field to an existing command changes the format of the log.
type Command interface {
	kind() kind
	put(*encoder)
	get(*decoder)
	// apply changes s, a shallow copy of the previous state. Readers share every map, slice and
	// pointer in it, so apply must copy before it writes (see editTable and setNodes). It may
	// refuse halfway: Apply discards s unless the result is OK. A change that replica servers must
	// learn of has to be announced with changed, changedShard or changedForAll.
	apply(s *State) Result
}

// kind is the number of a command in the raft log. Never renumber; a retired one stays as a comment.
type kind uint8

const (
	kindCreateTable      kind = 1
	kindTableReady       kind = 2
	kindAbandonTable     kind = 3
	kindDropTable        kind = 4
	kindRecallTable      kind = 5
	kindRenameTable      kind = 6
	kindPurgeTables      kind = 7
	kindUpdateEnvs       kind = 8
	kindSetLevel         kind = 9
	kindNameCluster      kind = 10
	kindRegisterNode     kind = 11
	kindConfirmLeaders   kind = 12
	kindAddReplica       kind = 13
	kindPromoteReplica   kind = 14
	kindRemoveReplica    kind = 15
	kindRecordMeta       kind = 16
	kindRetireReplica    kind = 17
	kindSetNodeState     kind = 18
	kindNoteAway         kind = 19
	kindForgetNode       kind = 20
	kindSetOption        kind = 21
	kindSetCount         kind = 22
	kindCountDone        kind = 23
	kindRestoreReplica   kind = 24
	kindReform           kind = 25
	kindAddMeta          kind = 26
	kindSetMeta          kind = 27
	kindReformMetas      kind = 28
	kindBeginEra         kind = 29
	kindAdoptReplica     kind = 30
	kindReplaceCatalog   kind = 32
	kindNotePlaces       kind = 34
	kindDoublePartitions kind = 40
	kindSplitShard       kind = 41
	kindCancelSplit      kind = 42
	kindCutShard         kind = 43
	kindRetryCut         kind = 44
	kindSpawnChild       kind = 45
	kindChildReady       kind = 46
	kindChangeAccess     kind = 50
	kindChangePlan       kind = 51
	kindPutModule        kind = 55
	kindSkipEntry        kind = 60
	kindWithEvents       kind = 90
	kindRaiseRelease     kind = 91
)

// commands makes an empty command of each kind.
var commands = map[kind]func() Command{
	kindCreateTable:      func() Command { return new(CreateTable) },
	kindTableReady:       func() Command { return new(TableReady) },
	kindAbandonTable:     func() Command { return new(AbandonTable) },
	kindDropTable:        func() Command { return new(DropTable) },
	kindRecallTable:      func() Command { return new(RecallTable) },
	kindRenameTable:      func() Command { return new(RenameTable) },
	kindPurgeTables:      func() Command { return new(PurgeTables) },
	kindUpdateEnvs:       func() Command { return new(UpdateEnvs) },
	kindSetLevel:         func() Command { return new(SetLevel) },
	kindNameCluster:      func() Command { return new(NameCluster) },
	kindRegisterNode:     func() Command { return new(RegisterNode) },
	kindConfirmLeaders:   func() Command { return new(ConfirmLeaders) },
	kindAddReplica:       func() Command { return new(AddReplica) },
	kindPromoteReplica:   func() Command { return new(PromoteReplica) },
	kindRemoveReplica:    func() Command { return new(RemoveReplica) },
	kindRecordMeta:       func() Command { return new(RecordMeta) },
	kindRetireReplica:    func() Command { return new(RetireReplica) },
	kindSetNodeState:     func() Command { return new(SetNodeState) },
	kindNoteAway:         func() Command { return new(NoteAway) },
	kindForgetNode:       func() Command { return new(ForgetNode) },
	kindSetOption:        func() Command { return new(SetOption) },
	kindSetCount:         func() Command { return new(SetReplicaCount) },
	kindCountDone:        func() Command { return new(ReplicaCountDone) },
	kindRestoreReplica:   func() Command { return new(RestoreReplica) },
	kindReform:           func() Command { return new(ReformShard) },
	kindAddMeta:          func() Command { return new(AddMeta) },
	kindSetMeta:          func() Command { return new(SetMeta) },
	kindReformMetas:      func() Command { return new(ReformMetas) },
	kindBeginEra:         func() Command { return new(BeginEra) },
	kindAdoptReplica:     func() Command { return new(AdoptReplica) },
	kindReplaceCatalog:   func() Command { return new(ReplaceCatalog) },
	kindNotePlaces:       func() Command { return new(NotePlaces) },
	kindDoublePartitions: func() Command { return new(DoublePartitions) },
	kindSplitShard:       func() Command { return new(SplitShard) },
	kindCancelSplit:      func() Command { return new(CancelSplit) },
	kindCutShard:         func() Command { return new(CutShard) },
	kindRetryCut:         func() Command { return new(RetryCut) },
	kindSpawnChild:       func() Command { return new(SpawnChild) },
	kindChildReady:       func() Command { return new(ChildReady) },
	kindChangeAccess:     func() Command { return new(ChangeAccess) },
	kindChangePlan:       func() Command { return new(ChangePlan) },
	kindPutModule:        func() Command { return new(PutModule) },
	kindSkipEntry:        func() Command { return new(SkipEntry) },
	kindWithEvents:       func() Command { return new(WithEvents) },
	kindRaiseRelease:     func() Command { return new(RaiseRelease) },
}

// newCommand returns nil for a kind that this build does not know.
func newCommand(k kind) Command {
	if empty := commands[k]; empty != nil {
		return empty()
	}
	return nil
}

// commandFormat is the first byte of an encoded command.
const commandFormat = 1

// Encode renders a command for the raft log:
//
//	┌────────┬────────┬────────────────┐
//	│ fmt u8 │ kind u8│ body of kind   │
//	└────────┴────────┴────────────────┘
func Encode(c Command) []byte {
	e := encoder{buf: []byte{commandFormat, byte(c.kind())}}
	c.put(&e)
	return e.buf
}

// Decode reads what Encode wrote. Any other bytes give ErrMalformed.
func Decode(b []byte) (Command, error) {
	if len(b) < 2 || b[0] < commandFormat {
		return nil, fmt.Errorf("%w: not a command of the catalog", ErrMalformed)
	}
	c := newCommand(kind(b[1]))
	if b[0] > commandFormat || c == nil {
		return nil, fmt.Errorf("%w: command of format %d and kind %d, this build knows format %d: start it with the newer release",
			ErrMalformed, b[0], b[1], commandFormat)
	}
	d := newDecoder(b[2:])
	c.get(&d)
	if err := d.Finish(); err != nil {
		return nil, fmt.Errorf("command kind %d: %w", b[1], err)
	}
	return c, nil
}

// Result is the outcome of an applied command. The zero value means success. Any other Code means
// that the command was committed to the log but had no effect.
type Result struct {
	Code    code.Code
	TableID int32    // the table concerned, when there is one
	Value   int64    // a number whose meaning the command states
	Hint    string   // a sentence for the operator
	Keys    []string // env keys that were removed
}

func refuse(c code.Code, format string, args ...any) Result {
	return Result{Code: c, Hint: fmt.Sprintf(format, args...)}
}

// EncodeResult renders a result as it travels from the state machine to the proposer within one process.
func EncodeResult(r Result) []byte {
	e := encoder{}
	e.uint(uint64(r.Code))
	e.int(int64(r.TableID))
	e.int(r.Value)
	e.str(r.Hint)
	e.strings(r.Keys)
	return e.buf
}

// DecodeResult reads what EncodeResult wrote.
func DecodeResult(b []byte) (Result, error) {
	d := newDecoder(b)
	r := Result{Code: code.Code(d.Uint()), TableID: d.int32(), Value: d.Int(), Hint: d.str(), Keys: d.strings()}
	return r, d.Finish()
}
