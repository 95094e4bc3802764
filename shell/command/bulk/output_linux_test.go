package bulk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestReplacedFileStaysLocked(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	other, err := os.Create(path)
	require.NoError(t, err)
	defer other.Close()
	isLocked := func() bool { // as another process sees it
		lock := unix.Flock_t{Type: unix.F_WRLCK}
		require.NoError(t, unix.FcntlFlock(other.Fd(), unix.F_OFD_GETLK, &lock))
		return lock.Type != unix.F_UNLCK
	}
	o, err := createOutput(path, true)
	require.NoError(t, err)
	require.True(t, isLocked())
	o.keep = true
	o.close()
	require.False(t, isLocked())

	o, err = reopenOutput(path, o.staged, 0)
	require.NoError(t, err)
	require.True(t, isLocked())
	require.NoError(t, o.commit())
	o.close()
	require.False(t, isLocked())
}
