package shard

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/memdisk"
)

// streamAt returns a snapshot in which the counter "n" equals the index.
func streamAt(t *testing.T, index int) []byte {
	leader := newSolo(t)
	for range index {
		leader.write(incrOf("n"))
	}
	return leader.snapshot()
}

// Raft records a snapshot, and drops its entries, as soon as Receive has returned. From then on the
// replica must come back with the snapshot, and before that with its old data.
func TestCrashAtEachStepOfASnapshot(t *testing.T) {
	root := filepath.Join(t.TempDir(), "node")
	disk := memdisk.New(root, 1)
	defer fsys.Mount(root, disk)()
	older, newer := streamAt(t, 1), streamAt(t, 5)
	// try crashes before the given change of the disk, or at the end if there are fewer.
	try := func(step int, crash func()) (finished bool) {
		disk.Wipe()
		s := &solo{t: t, id: identity{Group: 1, Slots: key.AllSlots}, dir: filepath.Join(root, "replica")}
		s.begin()
		require.NoError(t, s.install(1, bytes.NewReader(older)))
		var left atomic.Int64
		left.Store(int64(step))
		disk.Watch(func(string, error) {
			if left.Add(-1) == 0 {
				crash()
			}
		})
		require.NoError(t, s.machine.Receive(5, bytes.NewReader(newer)))
		recorded := left.Load() > 0
		require.NoError(t, s.machine.Receive(5, bytes.NewReader(newer)), "a leader may send it twice")
		require.NoError(t, s.machine.Install(5))
		s.kill() // waits for the removal of the former engine
		disk.Watch(nil)
		if finished = left.Load() > 0; finished {
			crash()
		}
		disk.Resume()

		s.begin()
		defer s.kill()
		require.NoError(t, s.machine.openEngine(), "step %d", step)
		index := uint64(1)
		if recorded {
			index = 5
		}
		require.NoError(t, s.machine.Install(index), "step %d", step)
		s.machine.Discard()
		require.Equal(t, index, s.AppliedIndex(), "step %d", step)
		require.Equal(t, strconv.FormatUint(index, 10), s.value("n"), "step %d", step)
		s.kill()
		require.Equal(t, []string{filepath.Join(s.dir, snapshotName(index))}, durable.Glob(s.dir, dbPrefix+"*"), "step %d", step)
		return finished
	}
	for _, crash := range []func(){disk.Crash, disk.PowerOff, disk.PowerOff, disk.PowerOff, disk.PowerOff} {
		step := 1
		for !try(step, crash) {
			step++
		}
		require.Greater(t, step, 10)
	}
}

func TestInstallNeverGoesBack(t *testing.T) {
	s := newSolo(t)
	require.NoError(t, s.machine.Receive(1, bytes.NewReader(streamAt(t, 1))))
	require.NoError(t, s.install(3, bytes.NewReader(streamAt(t, 3))))
	s.index = 3
	s.write(incrOf("n"))
	for _, index := range []uint64{1, 3, 9} { // older, live, absent
		require.NoError(t, s.machine.Install(index))
		require.Equal(t, "4", s.value("n"), index)
	}
}

func TestDiscardSparesEnginesThatAreOpen(t *testing.T) {
	s := newSolo(t)
	require.NoError(t, s.install(1, bytes.NewReader(streamAt(t, 1))))
	scan, err := s.Acquire()
	require.NoError(t, err)
	require.NoError(t, s.install(2, bytes.NewReader(streamAt(t, 2))))
	require.NoError(t, s.machine.Receive(3, bytes.NewReader(streamAt(t, 3))))

	s.machine.Discard()
	require.Equal(t, []string{"db-at-1", "db-at-2"}, s.files(snapshotPrefix+"*"))
	scan.Release()
	s.machine.engines.wg.Wait()
	require.Equal(t, []string{"db-at-2"}, s.files(dbPrefix+"*"))
}

// Without CURRENT, what looks like an unused snapshot may be the only copy of the data.
func TestDiscardKeepsAllIfTheLiveEngineIsUnknown(t *testing.T) {
	s := newSolo(t)
	require.NoError(t, s.install(1, bytes.NewReader(streamAt(t, 1))))
	require.NoError(t, s.machine.dataDir.markStarted())
	s.kill()
	require.NoError(t, os.Remove(filepath.Join(s.dir, currentFile)))

	s.begin()
	s.machine.Discard()
	require.Equal(t, []string{"db-at-1"}, s.files(dbPrefix+"*"))
}

// refusingSnapshots opens no engine that came as a snapshot.
type refusingSnapshots struct{ mem.Opener }

func (r refusingSnapshots) Open(dir string, o engine.Options) (engine.Engine, error) {
	if isSnapshot(filepath.Base(dir)) {
		return nil, errInjected
	}
	return r.Opener.Open(dir, o)
}

// The log has recorded a snapshot and the engine is still the old one. That is no loss of data, and
// the replica needs nobody's help to finish.
func TestRecordedSnapshotIsInstalledAtTheNextStart(t *testing.T) {
	virtual(t, func(t *testing.T) {
		inMemory(t)
		c := newCluster(t, mem.Opener{}, 3)
		c.tune = func(o *Options) { o.SnapshotEntries = 10 }
		c.openAll(0)
		c.put(0, "k", "old")
		behind := c.nodes[2]
		behind.stop()
		for range 40 {
			c.put(0, "k", "new")
		}
		c.opener = refusingSnapshots{}
		behind.start()
		p := behind.open(0)
		eventually(t, "failure to install", func() bool { return errors.Is(p.Failure(), errInjected) })
		behind.stop()

		c.opener = mem.Opener{}
		c.isolate(behind, true)
		behind.start()
		v, err := peek(behind.open(0), "k")
		require.NoError(t, err)
		require.Equal(t, "new", v)
	})
}
