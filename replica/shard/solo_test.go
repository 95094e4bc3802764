package shard

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"sync/atomic"
	"testing"

	"github.com/lni/dragonboat/v4/statemachine"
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

	stampMS uint64 // of the next entries
	index   uint64 // of the last entry that was made
	halted  error  // why the state machine has ended the replica
}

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
	s.machine.halt, s.machine.stop = func(err error) { s.halted = err }, s.stop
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
}

// entry makes the next entry of the log, as if another replica had proposed it.
func (s *solo) entry(kind command.Kind, body []byte) statemachine.Entry {
	s.index++
	cmd := command.AppendHeader(envelope{}.append(nil), command.Header{Kind: kind, StampMS: s.stampMS, Follow: s.follow.Load()})
	return statemachine.Entry{Index: s.index, Cmd: append(cmd, body...)}
}

func (s *solo) entryOf(w kv.Write) statemachine.Entry {
	return s.entry(command.KindWrites, command.AppendWrite(nil, w))
}

func (s *solo) update(entries ...statemachine.Entry) {
	_, err := s.machine.Update(entries)
	require.NoError(s.t, err, "an error would end the process")
}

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

func (s *solo) snapshot() []byte {
	pinned, err := s.machine.PrepareSnapshot()
	require.NoError(s.t, err)
	var stream bytes.Buffer
	require.NoError(s.t, s.machine.SaveSnapshot(pinned, &stream, nil))
	return stream.Bytes()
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
}

// commitQueued applies the commands that the replica wants to propose.
func (s *solo) commitQueued() {
	for q := s.proposer.queue; q.size() > 0; {
		w := q.take(nil, 1, 0)[0]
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
