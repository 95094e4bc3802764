package catalog

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/arionkv/arion/idl/arion/fault"
)

// ErrMalformed marks a command, result or snapshot that this build cannot read: damaged, or of a newer format.
var ErrMalformed = errors.New("catalog: malformed")

// Command is one change of the catalog. The commands of this package are the only ones.
//
// A new command needs these two methods and an entry in commands. The encoding has no field tags
// and Decode rejects trailing bytes, so adding a field to an existing command changes the format of
// the log.
type Command interface {
	// fields passes the command's fields to the codec, in the order in which they are stored.
	fields(*codec)
	// apply changes s, a shallow copy of the previous state. Readers share every map, slice and
	// pointer in it, so apply must copy before it writes (see editTable and setNodes). It may
	// refuse halfway: Apply discards s unless the result is OK. A change that replica servers must
	// learn of has to be announced with changed, changedShard or changedForAll.
	apply(s *State) Result
}

// kind is the number of a command in the raft log. Never renumber; a retired one stays as a comment.
type kind uint8

// commands lists the type of each kind.
var commands = map[kind]Command{
	1:  new(CreateTable),
	2:  new(TableReady),
	3:  new(AbandonTable),
	4:  new(DropTable),
	5:  new(RecallTable),
	6:  new(RenameTable),
	7:  new(PurgeTables),
	8:  new(UpdateEnvs),
	9:  new(SetLevel),
	10: new(NameCluster),
	11: new(RegisterNode),
	12: new(ConfirmLeaders),
	13: new(AddReplica),
	14: new(PromoteReplica),
	15: new(RemoveReplica),
	16: new(RecordMeta),
	17: new(RetireReplica),
	18: new(SetNodeState),
	19: new(NoteAway),
	20: new(ForgetNode),
	21: new(SetOption),
	22: new(SetReplicaCount),
	23: new(ReplicaCountDone),
	24: new(RestoreReplica),
	25: new(ReformShard),
	26: new(AddMeta),
	27: new(SetMeta),
	28: new(ReformMetas),
	29: new(BeginEra),
	30: new(AdoptReplica),
	32: new(ReplaceCatalog),
	34: new(NotePositions),
	35: new(SwapTables),
	40: new(DoublePartitions),
	41: new(SplitShard),
	42: new(CancelSplit),
	43: new(CutShard),
	44: new(RetryCut),
	45: new(SpawnChild),
	46: new(ChildReady),
	50: new(ChangeAccess),
	51: new(ChangePlan),
	55: new(PutModule),
	60: new(SkipEntry),
	90: new(WithEvents),
	91: new(RaiseRelease),
	92: new(RaiseReleaseWithout),
}

// kinds is the inverse of commands.
var kinds = map[reflect.Type]kind{}

func init() {
	for k, c := range commands {
		kinds[reflect.TypeOf(c)] = k
	}
}

// kindOf returns 0, which Decode rejects, for a type that is missing from commands.
func kindOf(c Command) kind { return kinds[reflect.TypeOf(c)] }

// newCommand returns nil for a kind that this build does not know.
func newCommand(k kind) Command {
	if c := commands[k]; c != nil {
		return reflect.New(reflect.TypeOf(c).Elem()).Interface().(Command)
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
func Encode(c Command) []byte { return encode([]byte{commandFormat, byte(kindOf(c))}, c.fields) }

// Decode reads what Encode wrote. Any other bytes give ErrMalformed.
func Decode(b []byte) (Command, error) {
	if len(b) < 2 || b[0] < commandFormat {
		return nil, fmt.Errorf("%w: not a catalog command", ErrMalformed)
	}
	c := newCommand(kind(b[1]))
	if b[0] > commandFormat || c == nil {
		return nil, fmt.Errorf(
			"%w: command has format %d and kind %d, but this build supports format %d: start the server with the newer release",
			ErrMalformed, b[0], b[1], commandFormat)
	}
	if err := decode(b[2:], c.fields); err != nil {
		return nil, fmt.Errorf("command kind %d: %w", b[1], err)
	}
	return c, nil
}

// Result is the outcome of an applied command. The zero value means success. Any other Code means
// that the command was committed to the log but had no effect.
type Result struct {
	Code    fault.Code
	TableID int32    // the table concerned, when there is one
	Value   int64    // a number whose meaning the command states
	Hint    string   // a sentence for the operator
	Keys    []string // env keys that were removed
	Rival   string   // another table that is in the way, which Hint calls: the table "NAME"
}

// Err returns a refusal as a *fault.Error, and nil for success.
func (r Result) Err() error {
	if r.Code == fault.OK {
		return nil
	}
	return &fault.Error{Code: r.Code, Hint: r.Hint, ByCatalog: true}
}

func refuse(c fault.Code, format string, args ...any) Result {
	return Result{Code: c, Hint: fmt.Sprintf(format, args...)}
}
