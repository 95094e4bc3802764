package host

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestObeyedOnAFullDisk: there is room for an answer more than there is.
func TestObeyedOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=33m"); err != nil {
		t.Skipf("a small disk takes root: %v", err)
	}
	defer func() { require.NoError(t, syscall.Unmount(dir, 0)) }()
	require.NoError(t, Obeyed{ClusterName: "first"}.write(dir))
	require.ErrorIs(t, os.WriteFile(filepath.Join(dir, "data"), make([]byte, 33<<20), 0o644), syscall.ENOSPC)
	require.NoError(t, Obeyed{ClusterName: "second"}.write(dir))
	got, err := ReadObeyed(dir)
	require.NoError(t, err)
	require.Equal(t, "second", got.ClusterName)
}
