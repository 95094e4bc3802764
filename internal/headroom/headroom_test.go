package headroom

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUseReleasesOnlyWhatAWriteNeeds(t *testing.T) {
	dir := t.TempDir()
	// use makes a write that fails the given number of times, and returns the remaining headroom.
	use := func(cause error, times int, want error) int64 {
		err := Use(dir, func() error {
			if times == 0 {
				return nil
			}
			times--
			return fmt.Errorf("write: %w", cause)
		})
		require.ErrorIs(t, err, want)
		info, err := os.Stat(filepath.Join(dir, FileName))
		require.NoError(t, err)
		return info.Size()
	}
	require.EqualValues(t, fileBytes, use(nil, 0, nil))
	require.EqualValues(t, fileBytes, use(syscall.EIO, 1, syscall.EIO))
	require.EqualValues(t, fileBytes-stepBytes, use(syscall.ENOSPC, 1, nil))
	require.EqualValues(t, fileBytes-3*stepBytes, use(syscall.EDQUOT, 2, nil))
	require.ErrorIs(t, UseSparingly(dir, func() error { return syscall.ENOSPC }), syscall.ENOSPC)
	require.EqualValues(t, fileBytes/4-stepBytes, use(syscall.ENOSPC, 1, nil))
	require.Zero(t, use(syscall.ENOSPC, 1000, syscall.ENOSPC))
	require.EqualValues(t, fileBytes, use(nil, 0, nil))
}

func TestUseWithoutHeadroom(t *testing.T) {
	require.ErrorIs(t, Use(t.TempDir(), func() error { return syscall.ENOSPC }), syscall.ENOSPC)
}
