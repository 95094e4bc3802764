package storage

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/test/memdisk"
)

func TestReplicaIsDeletedIfTheTrashNeedsSpace(t *testing.T) {
	dir := t.TempDir()
	disk := memdisk.New(dir, 0)
	t.Cleanup(fsys.Mount(dir, disk))
	var freed []int64
	s := &Set{
		Dir: dir, Layout: disks.Single(dir), LogDisk: NewDisk(dir, 0, obs.Discard()), Log: obs.Discard(),
		RemoveLog: func(group, _ int64) error {
			freed = append(freed, group)
			return nil
		},
	}
	s.OpenDisks(t.Context())
	a := &arion.ReplicaAssignment{TableID: 1, Group: 100, ReplicaID: 1}
	replica := s.DirOf(a)
	require.NoError(t, errors.Join(
		fsys.MkdirAll(replica, 0o755),
		fsys.WriteFile(filepath.Join(replica, "replica.json"), []byte(`{"format":1,"replica_id":1,"group":100}`), 0o644),
		fsys.WriteFile(filepath.Join(replica, "CURRENT"), []byte("db-000001\n"), 0o644),
		MarkDisputed(replica, errors.New("a conflict")),
	))
	disk.SetCapacity(1)

	require.ErrorIs(t, s.ToTrash(a), syscall.ENOSPC, "a disputed replica may hold the only copy of some writes")
	require.Empty(t, freed)

	require.NoError(t, fsys.Remove(filepath.Join(replica, disputedFile)))
	require.NoError(t, s.ToTrash(a))
	require.Zero(t, DirBytes(dir))
	require.Equal(t, []int64{100}, freed)
}
