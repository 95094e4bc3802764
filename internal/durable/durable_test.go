package durable

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplaceFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	for _, content := range []string{"first, and longer", "second"} {
		require.NoError(t, ReplaceFile(path, []byte(content)))
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, content, string(got))
		require.NoFileExists(t, path+TmpSuffix)
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), info.Mode())
	}
}

func TestFailureKeepsTheOldContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	require.NoError(t, ReplaceFile(path, []byte("old")))
	require.NoError(t, os.Mkdir(path+TmpSuffix, 0o755)) // in the way
	require.Error(t, ReplaceFile(path, []byte("new")))
	got, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "old", string(got))
	require.Error(t, SyncDir(filepath.Join(path, "none")))
}

// Other directories are left alone, since the server may have no right to read them.
func TestMkdirAllSyncsTheParentOfEachNewDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, step := range []struct {
		dir  string
		want []string
	}{
		{"a", []string{"."}},
		{"a/b/c/", []string{"a", "a/b"}},
		{"a/b", nil},
	} {
		var synced []string
		require.NoError(t, mkdirAll(step.dir, 0o700, func(parent string) error {
			require.DirExists(t, step.dir)
			synced = append(synced, parent)
			return nil
		}))
		require.ElementsMatch(t, step.want, synced, step.dir)
	}
	require.ErrorIs(t, mkdirAll("x/y", 0o700, func(string) error { return syscall.EIO }), syscall.EIO)
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	require.ErrorIs(t, MkdirAll("file", 0o700), syscall.ENOTDIR)
}
