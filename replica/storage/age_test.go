package storage

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/test/memdisk"
)

func TestOnlyTheTrashOfALowDiskIsEmptied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s, _ := withReplica(ctx, t)
		const logDir = "/log-volume"
		volume := memdisk.New(logDir, 1)
		volume.SetCapacity(1000)
		defer fsys.Mount(logDir, volume)()
		s.LogDisk = NewDisk(logDir, 1<<20, obs.Discard())
		require.True(t, s.LogDisk.Full())
		discarded := filepath.Join(s.Dir, trashDir, "1.0.1-cd.1700000002")
		require.NoError(t, os.MkdirAll(discarded, 0o700))
		go s.keepTrash()

		s.MeasureDisks()
		synctest.Wait()
		require.DirExists(t, discarded, "its disk has room")

		s.LogDisk.SetLowWater(1 << 60) // which holds for all disks
		s.MeasureDisks()
		synctest.Wait()
		require.NoDirExists(t, discarded)
	})
}
