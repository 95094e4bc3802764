package host

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/shard"
)

// Only the directory says which log is the replica's.
func TestTrashStaysUntilItsLogIsGone(t *testing.T) {
	h, all := returned(t)
	dir := h.dirOf(all["former"])
	require.ErrorIs(t, deleteReplica(dir, func(int64, int64) error { return os.ErrPermission }), os.ErrPermission)
	require.True(t, shard.HasData(dir))

	var removed []ref
	h.o.RemoveLog = func(group, replica int64) error {
		removed = append(removed, ref{group, replica})
		return nil
	}
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, errors.Join(h.toTrash(all["former"]), h.toTrash(all["present"])))
	require.Equal(t, []ref{refOf(all["former"])}, removed, "without a directory the log goes at once")
}

func TestReplicaThatCannotBeMovedAsideIsNotForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, all := returned(t)
		obstacle := filepath.Join(h.o.Dir, "trash")
		require.NoError(t, os.WriteFile(obstacle, nil, 0o644))
		h.accept(&arion.SyncResponse{Unchanged: true, Gone: refs(all["former"])})
		require.Contains(t, settled(t, h, all), "former")
		require.Len(t, h.Reports(), len(all))
		require.NoError(t, os.Remove(obstacle))
		time.Sleep(reopenDelay)
		require.NotContains(t, settled(t, h, all), "former")
	})
}

// An operator's copy of a replica must not be taken for the replica, and go when that is given up.
func TestUnrecognisedDirectoriesAreNeverDiscarded(t *testing.T) {
	h, all := returned(t)
	aside := h.dirOf(all["former"]) + ".saved"
	require.NoError(t, os.Rename(h.dirOf(all["former"]), aside))
	require.NoError(t, os.Truncate(filepath.Join(h.dirOf(all["parent"]), "replica.json"), 5))
	clear(h.slots)
	require.NoError(t, h.forgetUnrecognised())
	require.NoError(t, h.find())
	require.Len(t, h.slots, len(all)-2)
	h.accept(&arion.SyncResponse{Unchanged: true, Gone: refs(all["former"], all["parent"])})
	require.Contains(t, settled(t, h, all), "parent")
	require.DirExists(t, aside)
}

func TestStuckReplicaIsDiscardedWithoutItsPause(t *testing.T) {
	h, all := returned(t)
	h.slots[refOf(all["former"])].retryAt = time.Now().Add(lastingDelay)
	h.accept(&arion.SyncResponse{Unchanged: true, Gone: refs(all["former"])})
	require.NotContains(t, settled(t, h, all), "former")
}
