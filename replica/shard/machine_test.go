package shard

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
)

// randomLog makes entries of all kinds that end a run. The model has the counters that they leave.
func randomLog(s *solo, r *rand.Rand, n int) (log []raft.Command, counters map[string]int) {
	counters = map[string]int{}
	for i := range n {
		s.stampMS += r.Uint64N(2000)
		name := nameOf(0, r.IntN(4))
		switch choice := r.IntN(12); {
		case i == n/2:
			log = append(log, s.entry(command.KindSplit, firstSplit.AppendTo(nil)))
		case choice == 0:
			s.stampMS -= 20_000
			log = append(log, s.entry(command.KindClockBack, nil))
		case choice == 1:
			counters[name] = 0
			log = append(log, s.entryOf(putOf(name, "0")))
		case choice < 6:
			log = append(log, s.entryOf(s.expiring(fmt.Sprint("brief", r.IntN(9)), 1+r.Uint32N(9))))
		default:
			counters[name]++
			log = append(log, s.entryOf(incrOf(name)))
		}
	}
	return log, counters
}

// The state is a function of the log, however it is cut into runs and whatever happens between them.
func TestCrashesCompactionsAndSnapshotsLeaveNoTrace(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		calm, s := newSolo(t), newSolo(t)
		log, counters := randomLog(calm, r, 120)
		sums := []Checksum{calm.sum()}
		for _, e := range log {
			calm.update(e)
			sums = append(sums, calm.sum())
		}
		for flushed := uint64(0); s.AppliedIndex() < calm.AppliedIndex(); {
			rest := log[s.AppliedIndex():]
			s.update(rest[:min(len(rest), 1+r.IntN(9))]...)
			require.NoError(t, s.halted)
			switch r.IntN(8) {
			case 0:
				require.NoError(t, s.machine.Sync())
				flushed = s.AppliedIndex()
			case 1:
				require.NoError(t, s.takeSnapshotOf(s))
				flushed = s.AppliedIndex()
			case 2:
				s.restart()
				require.Equal(t, flushed, s.AppliedIndex())
			case 3, 4:
				require.NoError(t, s.live().Compact(t.Context(), engine.CompactOptions{}))
			}
			require.Equal(t, sums[s.AppliedIndex()], s.sum(), "seed %d", seed)
		}
		for name, n := range counters {
			require.Equal(t, strconv.Itoa(n), s.value(name), "seed %d", seed)
		}
	}
}

// A failed call ends the replica. What it has stored is still a state from which the log can be replayed.
func TestEachEngineCallOfAnUpdateMayFail(t *testing.T) {
	calm := newSolo(t)
	log := []raft.Command{calm.entryOf(incrOf("n")), calm.entryOf(calm.expiring("brief", 1))}
	calm.stampMS += 5000
	log = append(log, calm.entryOf(incrOf("n")))
	calm.stampMS -= 5000
	log = append(log, calm.entry(command.KindClockBack, nil), calm.entryOf(incrOf("n")))
	calm.update(log...)
	for _, op := range []faulty.Op{faulty.Get, faulty.NewIter, faulty.Next, faulty.Apply} {
		for skip := 0; ; skip++ {
			s := newSolo(t)
			before := s.faults.Calls(op)
			s.faults.Add(faulty.Fault{Op: op, Skip: skip, Times: 1, Err: errInjected})
			s.update(log...)
			if s.faults.Calls(op)-before <= skip {
				require.Positive(t, skip, "%s is never called", op)
				break
			}
			require.ErrorIs(t, s.halted, errInjected, "%s %d", op, skip)
			require.NoError(t, s.live().Flush())
			s.restart()
			s.update(log[s.AppliedIndex():]...)
			require.Equal(t, calm.sum(), s.sum(), "%s %d", op, skip)
		}
	}
}

func TestFailedReplicaAppliesAndFlushesNoMore(t *testing.T) {
	for name, fault := range map[string]faulty.Fault{
		"error": {Op: faulty.Apply, Err: errInjected},
		"panic": {Op: faulty.Apply, Hook: func() { panic(errInjected) }},
		"flush": {Op: faulty.Flush, Err: errInjected},
	} {
		s := newSolo(t)
		undo := s.faults.Add(fault)
		s.update(s.entryOf(putOf("first", "1")))
		require.ErrorContains(t, s.machine.Sync(), errInjected.Error(), name)
		undo()

		s.update(s.entryOf(putOf("second", "2")))
		require.ErrorContains(t, s.halted, errInjected.Error(), name)
		require.Error(t, s.machine.Sync(), "%s: raft would truncate its log", name)
		require.Empty(t, s.value("second"), name)
		s.restart()
		require.Zero(t, s.AppliedIndex(), name)
		require.NoError(t, s.machine.dataDir.damaged(), "only corruption keeps it closed")
	}
}

func TestFullDiskIsWaitedOutUntilTheReplicaCloses(t *testing.T) {
	for _, op := range []faulty.Op{faulty.Apply, faulty.Flush} {
		synctest.Test(t, func(t *testing.T) {
			s := newSolo(t)
			count := func() error {
				s.update(s.entryOf(incrOf("n")))
				return s.machine.Sync()
			}
			s.faults.Add(faulty.Fault{Op: op, Times: 100, Err: engine.ErrNoSpace})
			require.NoError(t, count())

			s.faults.Add(faulty.Fault{Op: op, Err: engine.ErrNoSpace})
			time.AfterFunc(time.Minute, func() { close(s.stop) })
			require.ErrorIs(t, count(), engine.ErrNoSpace)
			s.restart()
			require.Equal(t, "1", s.value("n"))
		})
	}
}

func TestRunsAreBoundedAndGiveTheirMemoryBack(t *testing.T) {
	s := newSolo(t)
	var log []raft.Command
	for range 9 {
		log = append(log, s.entryOf(putOf("k", strings.Repeat("v", maxRunBytes/8))))
	}
	var before []uint64
	s.faults.Add(faulty.Fault{Op: faulty.Apply, Hook: func() { before = append(before, s.AppliedIndex()) }})
	s.update(log...)
	require.Equal(t, []uint64{0, 8}, before)
	require.Same(t, &s.machine.small, s.machine.batch)
}

func TestWaitersWakeOnceARunIsPublished(t *testing.T) {
	s := newSolo(t)
	first, second := s.Applied(), s.Applied()
	s.live().Engine = afterApply{s.live().Engine, func() { assert.False(t, isClosed(first), "too early") }}
	s.write(putOf("k", "v"))
	require.True(t, isClosed(first) && isClosed(second))
	require.False(t, isClosed(s.Applied()))
}

func TestMarkerIsDigestedAtItsOwnIndex(t *testing.T) {
	s, stopped := newSolo(t), newSolo(t)
	log := []raft.Command{s.entryOf(incrOf("n")), s.entry(command.KindCompare, nil), s.entryOf(incrOf("n"))}
	stopped.update(log[:2]...)
	later := make(chan struct{})
	s.faults.Add(faulty.Fault{Op: faulty.Next, Hook: func() { <-later }})
	s.update(log...)
	require.True(t, s.Comparing())
	close(later)
	s.machine.engines.wg.Wait()
	var r arion.ReplicaReport
	s.reportComparison(&r)
	require.EqualValues(t, 2, r.MarkerIndex)
	require.Equal(t, stopped.sum().Sum, r.MarkerSum)
	require.False(t, s.Comparing())
}

func TestUnusableSnapshotLeavesTheOldEngine(t *testing.T) {
	leader := newSolo(t)
	leader.write(putOf("k", "old"), putOf("k", "new"))
	stream := leader.snapshot()
	for name, spoil := range map[string]func(*solo, *bytes.Buffer){
		"cut short":     func(_ *solo, b *bytes.Buffer) { b.Truncate(b.Len() - 1) },
		"does not open": func(s *solo, _ *bytes.Buffer) { s.faults.Add(faulty.Fault{Op: faulty.Open, Err: errInjected}) },
		"no state":      func(s *solo, _ *bytes.Buffer) { s.faults.Add(faulty.Fault{Op: faulty.Get, Times: 1, Err: errInjected}) },
		"no switch":     func(s *solo, _ *bytes.Buffer) { _ = os.Mkdir(filepath.Join(s.dir, currentFile+tmpSuffix), 0o755) },
		"closing":       func(s *solo, _ *bytes.Buffer) { close(s.stop) },
	} {
		s, in := newSolo(t), bytes.NewBuffer(stream)
		s.write(putOf("k", "old"))
		require.NoError(t, s.machine.Sync())
		spoil(s, in)
		require.Error(t, s.install(2, in), name)
		if name == "closing" || name == "cut short" {
			require.NoError(t, s.machine.failed(), "%s: the leader tries again", name)
			require.Len(t, s.files("db-*"), 1, name)
		} else {
			require.Error(t, s.machine.failed(), name)
		}
		require.Equal(t, "old", s.value("k"), name)
		s.restart()
		require.Equal(t, "old", s.value("k"), name)
		require.Len(t, s.files("db-*"), 1, name)
	}
}

func TestSnapshotHealsDamage(t *testing.T) {
	leader, s := newSolo(t), newSolo(t)
	leader.write(putOf("k", "v"))
	s.NoteDamage(engine.ErrCorruption)
	require.True(t, s.Yields())
	require.NoError(t, s.takeSnapshotOf(leader))
	require.NoError(t, s.Damage())
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

// A checkpoint that stayed would hold on to disk space.
func TestSnapshotThatCannotBeSent(t *testing.T) {
	s := newSolo(t)
	send := func(to io.Writer) error {
		err := s.send(to)
		require.Empty(t, s.files(pinPrefix+"*"))
		require.NoError(t, s.machine.failed())
		return err
	}
	s.write(putOf("k", "v"))
	require.NoError(t, send(io.Discard))
	require.ErrorIs(t, send(failingWriter{errInjected}), errInjected)
	s.faults.Add(faulty.Fault{Op: faulty.Checkpoint, Times: 1, AfterCall: true, Err: errInjected})
	require.ErrorIs(t, send(io.Discard), errInjected)
	close(s.stop)
	require.ErrorIs(t, send(io.Discard), errStopped)
}

func TestSnapshotPinsOnlyWhatIsStillToBeSent(t *testing.T) {
	dir := checkpointDir(t, map[string]int{"a": 1, "b": 1, "c": 1})
	withinB := len(streamOf(1, "a"))
	require.ErrorIs(t, pin{newSolo(t).machine, dir}.Send(&shortWriter{withinB}, nil), errInjected)
	require.NoFileExists(t, filepath.Join(dir, "a"))
	require.FileExists(t, filepath.Join(dir, "c"))
}

// recording opens engines that note their settings.
type recording struct {
	engine.Engine
	tuning setting.Tuning
	keeps  key.Slots
	opened *recording // the last one
}

func (e *recording) Open(dir string, o engine.Options) (engine.Engine, error) {
	base, err := mem.Opener{}.Open(dir, o)
	e.opened = &recording{Engine: base}
	return e.opened, err
}

func (e *recording) Tune(t setting.Tuning) error { e.tuning = t; return nil }
func (e *recording) Purge(keeps key.Slots)       { e.keeps = keeps }

func TestEngineOfASnapshotInheritsTheSettings(t *testing.T) {
	s := newSolo(t)
	require.NoError(t, s.Tune(setting.Tuning{NoCacheFill: true}))
	s.Purge(half)
	s.machine.opener = &recording{}
	require.NoError(t, s.takeSnapshotOf(s))
	next := s.machine.opener.(*recording).opened
	require.True(t, next.tuning.NoCacheFill)
	require.Equal(t, key.Slots{To: half}, next.keeps)
}

// Replicas would differ if one that can read an entry obeyed the order to skip it.
func TestOnlyUnreadableEntriesAreSkipped(t *testing.T) {
	s := newSolo(t)
	s.Skip([]int64{1, 2})
	s.update(s.entryOf(incrOf("n")), s.entry(99, nil), s.entryOf(incrOf("n")), s.entry(99, nil), s.entryOf(incrOf("n")))
	require.EqualValues(t, 4, StuckIndex(s.halted))
	require.Equal(t, "2", s.value("n"))
}

// The survivor of a recovery replays its log after the catalog has forgotten the order.
func TestSkippedEntryIsNotReplayed(t *testing.T) {
	s := newSolo(t)
	s.Skip([]int64{2})
	log := []raft.Command{s.entryOf(incrOf("n")), s.entry(99, nil), s.entryOf(incrOf("n"))}
	s.update(log...)
	s.restart()
	s.Skip(nil)
	s.update(log[s.AppliedIndex():]...)
	require.NoError(t, s.halted)
	require.Equal(t, "2", s.value("n"))
}

// tuner is an engine that counts the attempts to tune it.
type tuner struct {
	engine.Engine
	refusal  error
	attempts int
}

func (e *tuner) Tune(setting.Tuning) error {
	e.attempts++
	return e.refusal
}

// The host passes the settings in every round, and RocksDB writes a file for each change. They are
// repeated until they have been taken, and no longer.
func TestEngineIsTunedOnlyWhileItDiffers(t *testing.T) {
	s := newSolo(t)
	e := &tuner{Engine: s.live().Engine, refusal: errInjected}
	s.live().Engine = e
	changed := setting.Tuning{NoCacheFill: true}

	require.NoError(t, s.Tune(setting.Tuning{}))
	require.ErrorIs(t, s.Tune(changed), errInjected)
	e.refusal = nil
	require.NoError(t, s.Tune(changed))
	require.NoError(t, s.Tune(changed))
	require.Equal(t, 2, e.attempts)

	require.NoError(t, s.Tune(setting.Tuning{}))
	require.Equal(t, 3, e.attempts, "back to the defaults")
}

// hooking is an opener that runs the hook which each engine would run before a flush.
type hooking struct{ engine.Opener }

func (h hooking) Open(dir string, o engine.Options) (engine.Engine, error) {
	if o.BeforeFlush != nil {
		o.BeforeFlush()
	}
	return h.Opener.Open(dir, engine.Options{MustExist: o.MustExist})
}

// With raft.sync_interval the log is not durable at once. An engine that was flushed ahead of it
// would be refused after a power failure, so every way to an engine has to install the hook.
func TestEveryEngineSyncsTheLogBeforeItFlushes(t *testing.T) {
	source := newSolo(t)
	source.write(putOf("k", "v"))
	stream := source.snapshot()
	require.NoError(t, source.machine.Close())

	for name, open := range map[string]func(*machine) error{
		"new":      (*machine).openEngine,
		"snapshot": func(m *machine) error { return errors.Join(m.Receive(1, bytes.NewReader(stream)), m.Install(1)) },
		"adopted":  func(m *machine) error { return m.adoptFrom(source.dir) },
	} {
		m := closedSolo(t, identity{Group: 2, Slots: key.AllSlots}).machine
		synced := false
		m.opener, m.syncLog = hooking{m.opener}, func() { synced = true }
		require.NoError(t, open(m), name)
		require.True(t, synced, name)
	}
}

// An empty database in its place would serve, and answer that no record exists.
func TestLostDatabaseIsNotMadeAnew(t *testing.T) {
	s := newSolo(t)
	dir := s.live().dir
	s.kill()
	require.NoError(t, os.RemoveAll(dir))

	s.begin()
	require.ErrorIs(t, s.machine.openEngine(), engine.ErrNotExist)
}

// A comparison only reads. If it cannot even begin, the entries behind its marker are applied all the same.
func TestFailedComparisonDoesNotStopTheReplica(t *testing.T) {
	s := newSolo(t)
	s.faults.Add(faulty.Fault{Op: faulty.NewIter, Times: 1, Err: engine.ErrCorruption})
	s.update(s.entry(command.KindCompare, nil), s.entryOf(incrOf("n")))

	require.NoError(t, s.halted)
	require.Equal(t, "1", s.value("n"))
	require.ErrorIs(t, s.Damage(), engine.ErrCorruption)
	require.False(t, s.Comparing(), "that would hold up all comparisons on the node")
	require.EqualValues(t, 1, s.live().refs.Load())
}
