package host

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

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
	aside := h.DirOf(all["former"]) + ".saved"
	require.NoError(t, os.Rename(h.DirOf(all["former"]), aside))
	require.NoError(t, os.Truncate(filepath.Join(h.DirOf(all["parent"]), "replica.json"), 5))
	clear(h.slots)
	require.NoError(t, h.ForgetUnrecognised())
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
