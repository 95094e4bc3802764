package dirlock

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPermissionErrorNamesTheUserAndTheOwner(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o750))
	path := filepath.Join(dir, "missing", FileName)
	err := explainPermission(&fs.PathError{Op: "open", Path: path, Err: syscall.EACCES})
	require.ErrorIs(t, err, fs.ErrPermission)
	require.ErrorContains(t, err,
		fmt.Sprintf("runs as user %d, and %s belongs to user %[1]d and has mode 0750", os.Geteuid(), dir))

	other := &fs.PathError{Op: "open", Path: path, Err: syscall.EROFS}
	require.Same(t, other, explainPermission(other))
}
