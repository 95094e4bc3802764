package durable

import (
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAReadOnlyFileSystemIsExplained(t *testing.T) {
	err := ExplainReadOnly(&fs.PathError{Op: "mkdir", Path: "/srv/backups/a", Err: syscall.EROFS})
	require.ErrorIs(t, err, syscall.EROFS)
	require.ErrorContains(t, err, "/srv/backups/a")
	require.ErrorContains(t, err, "ReadWritePaths=")
	require.Equal(t, fs.ErrPermission, ExplainReadOnly(fs.ErrPermission))
	require.NoError(t, ExplainReadOnly(nil))
}
