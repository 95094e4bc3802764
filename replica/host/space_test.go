package host

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
)

const alwaysFull = 1 << 60

func TestTrashGoesOldestFirstAndOnlyAsNeeded(t *testing.T) {
	h, _ := returned(t)
	path := func(name string) string { return filepath.Join(h.o.Dir, trashDir, name) }
	oldest, newest, foreign := path("9.0.1-ab.1700000001.5h"), path("1.0.1-cd.1700000002"), path("kept by hand")
	for _, dir := range []string{oldest, newest, foreign} {
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), make([]byte, 100), 0o600))
	}
	deleted, err := h.emptyTrash(func() bool { return h.TrashBytes() > 200 })
	require.NoError(t, err)
	require.Equal(t, 1, deleted)
	require.Equal(t, []string{newest}, trashed(h.o.Dir))
	_, err = h.EmptyTrash()
	require.NoError(t, err)
	require.NoDirExists(t, newest)
	require.DirExists(t, foreign)
}

func TestLowDiskEmptiesTheTrash(t *testing.T) {
	n := startNode(t)
	dir := filepath.Join(n.o.Dir, trashDir, "1.0.1-cd.1700000002")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	_, available := n.Disk().Space()
	n.Disk().SetLowWater(available / 4 * 3) // low, and not full
	n.Poke()
	require.Eventually(t, func() bool { return len(trashed(n.o.Dir)) == 0 }, time.Minute, time.Millisecond)
}

// Removing the log is a write, which a disk without a free byte refuses.
func TestDatabaseInTheTrashGoesEvenIfItsLogCannot(t *testing.T) {
	h, all := returned(t)
	dir := h.dirOf(all["former"])
	require.NoError(t, os.Mkdir(filepath.Join(dir, "db-000001"), 0o700))
	require.ErrorIs(t, deleteReplica(dir, func(int64, int64) error { return syscall.ENOSPC }), syscall.ENOSPC)
	require.NoDirExists(t, filepath.Join(dir, "db-000001"))
}

func TestFullDiskHasEachReplicaCompactedOnceAndAfterWrites(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	later := func() *Replica { return n.nextToRelieve(time.Now().Add(time.Hour)) }
	require.Nil(t, later())
	require.Equal(t, setting.ScenarioNormal, n.tuning(r, r.Table()).Scenario)

	n.Disk().SetLowWater(alwaysFull)
	n.Disk().Measure()
	require.Equal(t, setting.ScenarioBulkLoad, n.tuning(r, r.Table()).Scenario, "the engine's own compactions need much room")
	require.Nil(t, later(), "it is only noted")
	for key := range byte(2) {
		require.Same(t, r, later())
		n.compactForRelief(r)
		require.Nil(t, later())
		require.NoError(t, put(r.Shard, key))
		require.Nil(t, n.nextToRelieve(r.relief.ended), "more deletes are likely to follow")
	}
}

func TestDeletesAreTakenWhileHalfOfTheReserveIsFree(t *testing.T) {
	d := NewDisk(t.TempDir(), 128<<20, obs.Discard())
	require.EqualValues(t, 32<<20, d.Reserve())
	d.available.Store(16 << 20)
	require.False(t, d.Exhausted())
	d.available.Add(-1)
	require.True(t, d.Exhausted())
	d.SetLowWater(alwaysFull)
	require.EqualValues(t, maxReserve, d.Reserve())
}

func TestParentHoldsItsChildUntilTheMetasLetGo(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	require.False(t, r.HoldsChild())
	parent, _ := splitting(int32(r.Slots().To))
	n.step(parent) // flushes
	n.step(parent) // proposes
	require.Eventually(t, r.HoldsChild, time.Minute, time.Millisecond)
	parent, _ = splitting(middle)
	n.step(parent)
	require.False(t, r.HoldsChild())
}

// The engine's own compaction fills the disk, fails and gives the space back, again and again.
func TestEngineStaysPausedUntilTheReplicaIsCompacted(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	for _, lowWater := range []int64{alwaysFull, 0} {
		n.Disk().SetLowWater(lowWater)
		n.Disk().Measure()
		n.nextToRelieve(time.Now())
		require.Equal(t, setting.ScenarioBulkLoad, n.tuning(r, r.Table()).Scenario)
	}
	require.Same(t, r, n.nextToRelieve(time.Now()))
	n.compactForRelief(r)
	require.Nil(t, n.nextToRelieve(time.Now()))
	require.Equal(t, setting.ScenarioNormal, n.tuning(r, r.Table()).Scenario)
}
