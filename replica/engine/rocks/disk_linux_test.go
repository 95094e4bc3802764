package rocks

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// smallDisk returns a directory that is a file system of that size, such as "64m".
func smallDisk(t *testing.T, size string) string {
	dir := t.TempDir()
	if err := syscall.Mount("none", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("mounting a small file system: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, 0)) })
	return dir
}

func resizeDisk(t *testing.T, dir, size string) {
	require.NoError(t, syscall.Mount("none", dir, "tmpfs", syscall.MS_REMOUNT, "size="+size))
}
