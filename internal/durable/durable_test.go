package durable

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/memdisk"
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

func TestFilesOutlastAPowerFailure(t *testing.T) {
	for name, write := range map[string]func(path string) error{
		"ReplaceFile": func(path string) error { return ReplaceFile(path, []byte("new")) },
		"WriteFile":   func(path string) error { return WriteFile(path, []byte("new"), 0o644) },
		"Commit": func(path string) error {
			f, err := fsys.Create(path)
			require.NoError(t, err)
			_, err = f.Write([]byte("new"))
			require.NoError(t, err)
			return Commit(f, path)
		},
	} {
		for seed := range uint64(20) {
			dir := t.TempDir()
			disk, path := memdisk.New(dir, seed), filepath.Join(dir, "a", "f")
			t.Cleanup(fsys.Mount(dir, disk))
			require.NoError(t, MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, write(path), name)
			disk.PowerOff()
			disk.Resume()
			got, err := fsys.ReadFile(path)
			require.NoError(t, err, name)
			require.Equal(t, "new", string(got), name)
		}
	}
}

func TestFailedWriteFileLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	require.NoError(t, os.Mkdir(path, 0o700))
	require.ErrorContains(t, WriteFile(path, nil, 0o600), path)
	require.Equal(t, []string{path}, Glob(dir, "*"))
}

func TestCommitOnlyClosesAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	require.NoError(t, Commit(w, w.Name()))
	require.ErrorIs(t, w.Close(), os.ErrClosed)
	require.NoError(t, r.Close())
}
