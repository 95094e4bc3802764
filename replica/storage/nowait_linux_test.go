package storage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestFileSystemWithoutNoWaitIsWarnedOf(t *testing.T) {
	dir := t.TempDir()
	label := filepath.Join(dir, "disk.json")
	warnings := func() int {
		log, logged := test.NewNullLogger()
		NewDisk(dir, 0, logrus.NewEntry(log)).warnOfSlowReads()
		return len(logged.AllEntries())
	}
	require.Zero(t, warnings(), "an empty mount point is not judged")

	require.NoError(t, os.WriteFile(label, []byte("{}"), 0o600))
	var system unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &system))
	if system.Type == unix.EXT4_SUPER_MAGIC || system.Type == unix.XFS_SUPER_MAGIC {
		require.Zero(t, warnings())
	}

	require.NoError(t, os.Remove(label))
	require.NoError(t, os.Symlink("/proc/self/status", label)) // procfs rejects the flag
	require.Equal(t, 1, warnings())
}
