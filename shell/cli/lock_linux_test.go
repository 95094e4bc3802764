package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestOutputHasOneWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "changes")
	require.NoError(t, os.WriteFile(path, []byte("one\ntwo\n"), 0o600))
	other, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer other.Close()
	// The lock of an open file description acts like the lock of another process.
	lock := func(kind int16) error {
		return unix.FcntlFlock(other.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind})
	}

	require.NoError(t, lock(unix.F_WRLCK))
	_, err = ReopenAt(path, 0, 4)
	require.ErrorContains(t, err, "another process is writing")
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "one\ntwo\n", string(content))

	require.NoError(t, lock(unix.F_UNLCK))
	require.NoError(t, unix.Flock(int(other.Fd()), unix.LOCK_EX), "as a script does around the command")
	f, err := ReopenAt(path, 0, 4)
	require.NoError(t, err)
	require.Error(t, lock(unix.F_WRLCK))
	require.NoError(t, f.Close())
	require.NoError(t, lock(unix.F_WRLCK))
}
