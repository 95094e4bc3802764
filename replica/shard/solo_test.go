package shard

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/record"
)

// solo is a replica without raft. The test plays raft's part: it hands over committed entries, says
// who leads, and decides what becomes of proposals. The shard's own goroutines do not run.
type solo struct {
	*Shard
	t       *testing.T
	id      identity
	dir     string
	faults  faulty.Plan
	crashed atomic.Bool
	stop    chan struct{}
	raft    *stillGroup

	stampMS   uint64 // of the next entries
	index     uint64 // of the last entry that was made
	snapshots uint64 // index of the last snapshot that was taken
	halted    error  // why the state machine has ended the replica
}

// stillGroup is the group of a replica that has heard from no other member. Its ReadIndex rounds
// end when the test says so.
type stillGroup struct {
	group
	leased time.Time // when the lease began; zero = there is none
	rounds chan func(error)
	read   atomic.Bool

	space, majoritySpace raft.Space
}

func (g *stillGroup) WorstSpace() raft.Space    { return g.space }
func (g *stillGroup) MajoritySpace() raft.Space { return g.majoritySpace }

func (g *stillGroup) ReadIndex(done func(error)) { g.rounds <- done }
func (g *stillGroup) NoteRead()                  { g.read.Store(true) }

func (g *stillGroup) LeaseAge(now time.Time) (time.Duration, bool) {
	return now.Sub(g.leased), !g.leased.IsZero()
}
func (*stillGroup) Silence(uint64) (time.Duration, bool) { return math.MaxInt64, true }
func (*stillGroup) Successor() uint64                    { return 0 }
func (*stillGroup) LogShort() bool                       { return false }

// soloStartMS is a whole second in 2027.
const soloStartMS = 1_800_000_000_000

var errInjected = errors.New("injected fault")

// closedSolo has a directory, but no engine yet.
func closedSolo(t *testing.T, id identity) *solo {
	s := &solo{t: t, id: id, dir: t.TempDir(), stampMS: soloStartMS}
	s.begin()
	t.Cleanup(s.kill)
	return s
}

func newSolo(t *testing.T) *solo {
	s := closedSolo(t, identity{Group: 1, Slots: key.AllSlots})
	require.NoError(t, s.machine.openEngine())
	return s
}

// begin starts a life of the replica, up to where it would open its engine.
func (s *solo) begin() {
	metrics, err := NewMetrics(nil)
	require.NoError(s.t, err)
	s.crashed.Store(false)
	s.Shard = newShard(Options{
		Assignment: &arion.ReplicaAssignment{Group: s.id.Group, ReplicaID: 1}, Raft: &raft.Host{},
		Opener: faulty.Opener{Base: crashing{&s.crashed}, Plan: &s.faults}, Metrics: metrics, Log: quiet(),
	}.withDefaults())
	s.halted, s.stop = nil, make(chan struct{})
	s.raft = &stillGroup{rounds: make(chan func(error), 16)}
	s.group = s.raft
	s.machine.Open(s.stop)
	s.machine.dataDir, err = openDataDir(s.dir, s.id)
	require.NoError(s.t, err)
}

// kill loses all that was not flushed.
func (s *solo) kill() {
	s.faults.Clear()
	s.crashed.Store(true)
	require.NoError(s.t, s.machine.Close())
}

func (s *solo) restart() {
	s.kill()
	s.begin()
	require.NoError(s.t, s.machine.openEngine())
	s.machine.Discard()
}

// entry makes the next entry of the log, as if another replica had proposed it.
func (s *solo) entry(kind command.Kind, body []byte) raft.Command {
	s.index++
	header := command.Header{Kind: kind, StampMS: s.stampMS, Follow: s.follow.Load(), Level: s.releaseLevel.Load()}
	cmd := command.AppendHeader(envelope{}.append(nil), header)
	return raft.Command{Index: s.index, Cmd: append(cmd, body...)}
}

func (s *solo) entryOf(w kv.Write) raft.Command {
	return s.entry(command.KindWrites, command.AppendWrite(nil, w, nil))
}

func (s *solo) update(entries ...raft.Command) { s.halted = s.machine.Apply(entries) }

// write applies each write as an entry of its own.
func (s *solo) write(writes ...kv.Write) {
	s.t.Helper()
	for _, w := range writes {
		s.update(s.entryOf(w))
		require.NoError(s.t, s.halted)
	}
}

// expiring is a put that lives for so many seconds from the next stamp on.
func (s *solo) expiring(name string, seconds uint32) kv.Write {
	return &kv.Put{Key: recordKey(name), Value: []byte(name), Expire: record.SecondsAt(s.stampMS) + seconds}
}

func (s *solo) live() *Handle { return s.machine.engines.live.Load() }

// value is empty for a record that is not stored.
func (s *solo) value(name string) string {
	v, _ := peek(s.Shard, name)
	return v
}

func (s *solo) sum() Checksum {
	sum, err := s.Checksum(s.t.Context())
	require.NoError(s.t, err)
	return sum
}

// send streams a checkpoint.
func (s *solo) send(to io.Writer) error {
	pinned, err := s.machine.Checkpoint()
	if err != nil {
		return err
	}
	defer pinned.Release()
	return pinned.Send(to, s.stop)
}

func (s *solo) snapshot() []byte {
	var stream bytes.Buffer
	require.NoError(s.t, s.send(&stream))
	return stream.Bytes()
}

// takeSnapshotOf receives and installs the state of a replica. As in raft, the snapshot's index is
// above that of any earlier one.
func (s *solo) takeSnapshotOf(leader *solo) error {
	s.snapshots = max(s.snapshots+1, s.AppliedIndex(), leader.AppliedIndex())
	return s.install(s.snapshots, bytes.NewReader(leader.snapshot()))
}

func (s *solo) install(index uint64, stream io.Reader) error {
	if err := s.machine.Receive(index, stream); err != nil {
		return err
	}
	return s.machine.Install(index)
}

// files lists what matches a pattern in the replica's directory.
func (s *solo) files(pattern string) []string {
	names, err := fs.Glob(os.DirFS(s.dir), pattern)
	require.NoError(s.t, err)
	return names
}

func (s *solo) follows(leader, term uint64) {
	s.onLeader(leader, term)
	s.proposer.enterTerm()
	s.proposer.callers.Store(2) // what the replica wants to propose stays in the queue
}

// commitQueued applies the commands that the replica wants to propose.
func (s *solo) commitQueued() {
	for q := s.proposer.queue; q.size() > 0; {
		taken, _ := q.take(nil, 1, 0)
		w := taken[0]
		s.update(s.entry(w.kind, w.body))
		w.done(kv.Outcome{}, s.halted)
	}
}

// afterApply runs a function when a batch has become visible and the state machine does not know yet.
type afterApply struct {
	engine.Engine
	run func()
}

func (e afterApply) Apply(b *engine.Batch) error {
	defer e.run()
	return e.Engine.Apply(b)
}
