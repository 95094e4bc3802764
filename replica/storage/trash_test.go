package storage

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/shard"
)

// The trash is emptied by hours that passed, whatever time its names tell.
func TestTrashAges(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, ageTrash(dir, nil), "no trash")
	trash := func(name string) string { return filepath.Join(dir, "trash", name) }
	for _, name := range []string{"1.2.3-a.0", "1.2.4-b.99999999999", "notes", "1.2.3-a.0.xh", "1.2.h", "2.0.1-c"} {
		require.NoError(t, os.MkdirAll(filepath.Join(trash(name), "db"), 0o755))
	}
	for range trashHours - 1 {
		require.NoError(t, ageTrash(dir, nil))
	}
	require.DirExists(t, filepath.Join(trash("1.2.3-a.0.23h"), "db"))
	require.DirExists(t, trash("1.2.4-b.99999999999.23h"))
	require.NoError(t, ageTrash(dir, nil))
	left, err := os.ReadDir(filepath.Join(dir, "trash"))
	require.NoError(t, err)
	require.Len(t, left, 4, "what is not ours stays")
}

func TestTrashIsKeptForADayOfUptime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 48*time.Hour)
		defer cancel()
		h, a := withReplica(ctx, t)
		began := time.Now()
		var removed []time.Duration
		h.RemoveLog = func(int64, int64) error {
			if removed = append(removed, time.Since(began)); len(removed) == 1 {
				return os.ErrPermission
			}
			return nil
		}
		require.NoError(t, h.ToTrash(a))
		h.keepTrash()
		require.Equal(t, []time.Duration{24 * time.Hour, 25 * time.Hour}, removed)
		require.NoError(t, os.Remove(filepath.Join(h.Dir, "trash")), "it is empty")
	})
}

func TestTrashGoesOldestFirstAndOnlyAsNeeded(t *testing.T) {
	h, _ := withReplica(t.Context(), t)
	path := func(name string) string { return filepath.Join(h.Dir, trashDir, name) }
	oldest, newest, foreign := path("9.0.1-ab.1700000001.5h"), path("1.0.1-cd.1700000002"), path("kept by hand")
	for _, dir := range []string{oldest, newest, foreign} {
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), make([]byte, 100), 0o600))
	}
	deleted, err := h.emptyTrashOf(h.Dir, func() bool { return h.TrashBytes() > 200 })
	require.NoError(t, err)
	require.Equal(t, 1, deleted)
	require.Equal(t, []string{newest}, trashed(h.Dir))
	_, err = h.EmptyTrash()
	require.NoError(t, err)
	require.NoDirExists(t, newest)
	require.DirExists(t, foreign)
}

// Removing the log is a write, which a disk without a free byte refuses.
func TestDatabaseInTheTrashGoesEvenIfItsLogCannot(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	dir := h.DirOf(a)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "db-000001"), 0o700))
	require.ErrorIs(t, deleteReplica(dir, func(int64, int64) error { return syscall.ENOSPC }), syscall.ENOSPC)
	require.NoDirExists(t, filepath.Join(dir, "db-000001"))
}

func TestDeletesAreTakenWhileHalfOfTheReserveIsFree(t *testing.T) {
	d := NewDisk(t.TempDir(), 128<<20, obs.Discard())
	require.EqualValues(t, 32<<20, d.Reserve())
	d.available.Store(16 << 20)
	require.False(t, d.Exhausted())
	d.available.Add(-1)
	require.True(t, d.Exhausted())
	d.SetLowWater(1 << 60)
	require.EqualValues(t, maxReserve, d.Reserve())
}

// Only the directory says which log is the replica's.
func TestTrashStaysUntilItsLogIsGone(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	dir := h.DirOf(a)
	require.ErrorIs(t, deleteReplica(dir, func(int64, int64) error { return os.ErrPermission }), os.ErrPermission)
	require.True(t, shard.HasData(dir))

	var removed [][2]int64
	h.RemoveLog = func(group, replica int64) error {
		removed = append(removed, [2]int64{group, replica})
		return nil
	}
	require.NoError(t, h.ToTrash(a))
	require.Empty(t, removed)
	require.NoError(t, h.ToTrash(a))
	require.Equal(t, [][2]int64{{100, 1}}, removed, "without a directory the log goes at once")
}

// withReplica returns a set of one disk that has the data of a replica.
func withReplica(ctx context.Context, t *testing.T) (*Set, *arion.ReplicaAssignment) {
	dir, a := t.TempDir(), &arion.ReplicaAssignment{TableID: 1, Group: 100, ReplicaID: 1}
	s := &Set{Dir: dir, Layout: disks.Single(dir), LogDisk: NewDisk(dir, 0, obs.Discard()), Log: obs.Discard()}
	s.OpenDisks(ctx)
	require.NoError(t, os.MkdirAll(s.DirOf(a), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(s.DirOf(a), "replica.json"), []byte(`{"format":1,"table_id":1,"replica_id":1,"group":100}`), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(s.DirOf(a), "CURRENT"), []byte("db-000001\n"), 0o644))
	require.NoError(t, s.Scan())
	return s, a
}

// TestTrashGoesWithItsLog: after a kill the log is where the last records are.
func TestTrashGoesWithItsLog(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	require.NoError(t, h.ToTrash(a))
	var freed []int64
	removeLog := func(group, replica int64) error { freed = append(freed, group, replica); return nil }
	for range trashHours - 1 {
		require.NoError(t, ageTrash(h.Dir, removeLog))
	}
	require.Empty(t, freed)
	require.NoError(t, ageTrash(h.Dir, removeLog))
	require.Equal(t, []int64{100, 1}, freed)
	trash, err := os.ReadDir(filepath.Join(h.Dir, "trash"))
	require.NoError(t, err)
	require.Empty(t, trash)
}

func TestDisputedReplicaAgesOnlyWithoutItsMark(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	require.NoError(t, MarkDisputed(h.DirOf(a), os.ErrInvalid))
	require.NoError(t, h.ToTrash(a))
	dirs := trashed(h.Dir)
	require.NoError(t, ageTrash(h.Dir, nil))
	require.Equal(t, dirs, h.Disputed())

	require.NoError(t, os.Remove(filepath.Join(dirs[0], disputedFile)))
	require.Empty(t, h.Disputed())
	require.NoError(t, ageTrash(h.Dir, nil))
	require.DirExists(t, dirs[0]+".1h")
}

func TestDisputedReplicaLeavesTheTrashLast(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	h.RemoveLog = func(int64, int64) error { return nil }
	require.NoError(t, h.ToTrash(a))
	older := trashed(h.Dir)[0]
	require.NoError(t, os.CopyFS(older+"0", os.DirFS(older)))
	require.NoError(t, MarkDisputed(older, os.ErrInvalid))
	deleted, err := h.emptyTrashOf(h.Dir, func() bool { return len(trashed(h.Dir)) > 1 })
	require.NoError(t, err)
	require.Equal(t, 1, deleted)
	require.Equal(t, []string{older}, trashed(h.Dir))
}

func TestOnlyListedReplicasAreDeletedByName(t *testing.T) {
	h, a := withReplica(t.Context(), t)
	h.RemoveLog = func(int64, int64) error { return nil }
	require.Error(t, h.DeleteFromTrash(filepath.Join("..", shardsDir, nameOf(a))))
	require.NoError(t, h.ToTrash(a))
	listed := h.Trash()
	require.Len(t, listed, 1)
	require.Equal(t, a.Group, listed[0].Group)
	require.Equal(t, h.TrashBytes(), listed[0].Bytes)
	require.NoError(t, ageTrash(h.Dir, nil))

	dir := trashed(h.Dir)[0]
	require.NoError(t, MarkDisputed(dir, os.ErrInvalid))
	require.Empty(t, h.Trash())
	require.Error(t, h.DeleteFromTrash(listed[0].Name))

	require.NoError(t, os.Remove(filepath.Join(dir, disputedFile)))
	require.NoError(t, h.DeleteFromTrash(listed[0].Name))
	require.NoDirExists(t, dir)
}

func TestTrashedReplicaIsMeasuredOnce(t *testing.T) {
	s, _ := withReplica(t.Context(), t)
	dir := s.Dir
	require.Zero(t, s.TrashBytes())
	first, second := filepath.Join(dir, "trash", "1.2.3-a.0"), filepath.Join(dir, "trash", "1.2.4-b.0")
	write := func(replica string, size int) {
		require.NoError(t, os.MkdirAll(filepath.Join(replica, "db"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(replica, "db", "1.sst"), make([]byte, size), 0o644))
		require.NoError(t, os.Chtimes(replica, time.Time{}, time.Unix(1, 0)))
	}
	write(first, 100)
	require.EqualValues(t, 100, s.TrashBytes())

	write(first, 999) // no server does this, and only another walk would notice it
	write(second, 20)
	require.EqualValues(t, 120, s.TrashBytes())

	require.NoError(t, os.RemoveAll(filepath.Join(first, "db")))
	require.EqualValues(t, 20, s.TrashBytes(), "a deletion that has stopped halfway")
	require.NoError(t, os.RemoveAll(second))
	require.Zero(t, s.TrashBytes())
	require.Len(t, s.trashSizes.byPath, 1)
}
