package reclaim

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const fileBytes = 3 * StepBytes

// large returns a file that takes no space.
func large(t *testing.T) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "large"))
	require.NoError(t, err)
	require.NoError(t, f.Truncate(fileBytes))
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func sizeOf(t *testing.T, f *os.File) int64 {
	info, err := f.Stat()
	require.NoError(t, err)
	return info.Size()
}

func requireClosed(t *testing.T, f *os.File) {
	_, err := f.Stat()
	require.ErrorIs(t, err, os.ErrClosed)
}

func TestFilesAreShortenedInTurnAndThenClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		first, second := large(t), large(t)
		require.True(t, q.push(first) && q.push(second))
		for left := fileBytes - StepBytes; left >= 0; left -= StepBytes {
			synctest.Wait()
			require.Equal(t, []int64{int64(left), fileBytes}, []int64{sizeOf(t, first), sizeOf(t, second)})
			time.Sleep(pause)
		}
		synctest.Wait()
		requireClosed(t, first)
		q.Close()
		requireClosed(t, second)
		require.False(t, q.push(large(t)))
	})
}

func TestFileThatSomebodyCanReadStaysWhole(t *testing.T) {
	for name, keep := range map[string]func(path string) (*os.File, error){
		"by another descriptor": os.Open,
		"by another name":       func(path string) (*os.File, error) { return nil, os.Link(path, path+".link") },
	} {
		t.Run(name, func(t *testing.T) {
			f := large(t)
			reader, err := keep(f.Name())
			require.NoError(t, err)
			require.NoError(t, os.Remove(f.Name()))
			require.False(t, unreachable(f))
			var q Queue
			defer q.Close()
			q.Add(f)
			requireClosed(t, f)
			if reader == nil {
				reader, err = os.Open(f.Name() + ".link")
				require.NoError(t, err)
			}
			defer reader.Close()
			require.EqualValues(t, fileBytes, sizeOf(t, reader))
		})
	}
}

func TestDeletedFileIsUnreachable(t *testing.T) {
	f := large(t)
	require.NoError(t, os.Remove(f.Name()))
	require.True(t, unreachable(f))
}
