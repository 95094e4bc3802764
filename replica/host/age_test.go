package host

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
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
		h, all := returned(t)
		h.ctx, h.cancel = context.WithTimeout(t.Context(), 48*time.Hour)
		began := time.Now()
		var removed []time.Duration
		h.o.RemoveLog = func(int64, int64) error {
			if removed = append(removed, time.Since(began)); len(removed) == 1 {
				return os.ErrPermission
			}
			return nil
		}
		require.NoError(t, h.toTrash(all["former"]))
		h.keepTrash()
		require.Equal(t, []time.Duration{24 * time.Hour, 25 * time.Hour}, removed)
		require.NoError(t, os.Remove(filepath.Join(h.o.Dir, "trash")), "it is empty")
	})
}
