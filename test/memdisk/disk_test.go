package memdisk

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

func mounted(t *testing.T, seed uint64) (*Disk, string) {
	dir := filepath.Join(t.TempDir(), "disk")
	d := New(dir, seed)
	t.Cleanup(fsys.Mount(dir, d))
	return d, dir
}

// contents describes all files below dir as "name=content", and directories by their names.
func contents(t *testing.T, dir string) string {
	var all []string
	require.NoError(t, fsys.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		name := path[len(dir)+1:]
		if !e.IsDir() {
			content, err := fsys.ReadFile(path)
			require.NoError(t, err)
			name += "=" + string(content)
		}
		all = append(all, name)
		return nil
	}))
	return strings.Join(all, " ")
}

func TestBehavesLikeARealFileSystem(t *testing.T) {
	d, simulated := mounted(t, 0)
	actual := t.TempDir()
	r := rand.New(rand.NewPCG(1, 1))
	names := []string{"a", "b", "c", "a/x", "a/y", "b/x"}
	for step := range 2000 {
		kind, name, other, at := r.IntN(7), names[r.IntN(len(names))], names[r.IntN(len(names))], r.Int64N(3*pageSize)
		do := func(dir string) error {
			path := filepath.Join(dir, name)
			switch kind {
			case 0:
				return fsys.MkdirAll(path, 0o755)
			case 1:
				return fsys.Remove(path)
			case 2:
				return fsys.Rename(path, filepath.Join(dir, other))
			case 3:
				return fsys.WriteFile(path, []byte(other), 0o644)
			case 4:
				return fsys.RemoveAll(path)
			}
			f, err := fsys.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			defer func() { require.NoError(t, f.Close()) }()
			if kind == 5 {
				return f.Truncate(at)
			}
			_, err = f.WriteAt([]byte(strings.Repeat(other, 2000)), at)
			return err
		}
		want, got := do(actual), do(simulated)
		require.Equal(t, want == nil, got == nil, "step %d, kind %d on %s and %s: %v, simulated %v", step, kind, name, other, want, got)
		require.Equal(t, contents(t, actual), contents(t, simulated), "step %d", step)
	}
	for _, name := range names[:3] {
		require.NoError(t, fsys.RemoveAll(filepath.Join(simulated, name)))
	}
	require.Zero(t, d.Used())
}

// outcomes returns all the states that a power failure after change has left, in 200 tries.
func outcomes(t *testing.T, change func(d *Disk, dir string)) []string {
	seen := map[string]bool{}
	d, dir := mounted(t, 0)
	for range 200 {
		d.Wipe()
		require.NoError(t, durable.ReplaceFile(dir+"/f", []byte("old")))
		change(d, dir)
		d.PowerOff()
		d.Resume()
		seen[contents(t, dir)] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

func TestPowerFailureLosesOnlyWhatWasNotSynced(t *testing.T) {
	require.Equal(t, []string{"f=new"}, outcomes(t, func(_ *Disk, dir string) {
		require.NoError(t, durable.ReplaceFile(dir+"/f", []byte("new")))
	}))
	require.Equal(t, []string{"f=", "f=\x00\x00\x00", "f=new"}, outcomes(t, func(_ *Disk, dir string) {
		require.NoError(t, fsys.WriteFile(dir+"/g", []byte("new"), 0o644))
		require.NoError(t, fsys.Rename(dir+"/g", dir+"/f"))
		require.NoError(t, durable.SyncDir(dir))
	}), "the content was not synced")
	require.Equal(t, []string{"d d/g=new f=old", "f=old"}, outcomes(t, func(d *Disk, dir string) {
		require.NoError(t, fsys.Mkdir(dir+"/d", 0o755))
		require.NoError(t, durable.ReplaceFile(dir+"/d/g", []byte("new")))
		d.Crash()
		d.Resume()
	}), "the parent was not synced, and the end of a process does not do that")
	require.Equal(t, []string{"d d/f=old", "d f=old"}, outcomes(t, func(_ *Disk, dir string) {
		require.NoError(t, durable.MkdirAll(dir+"/d", 0o755))
		require.NoError(t, fsys.Rename(dir+"/f", dir+"/d/f"))
	}), "a rename is atomic")
}

func TestCrashKeepsWhatWasWrittenBeforeItOnly(t *testing.T) {
	d, dir := mounted(t, 0)
	require.NoError(t, fsys.WriteFile(dir+"/f", []byte("before"), 0o644))
	d.Crash()
	require.NoError(t, durable.ReplaceFile(dir+"/f", []byte("after")))
	d.Resume()
	require.Equal(t, "f=before", contents(t, dir))
}

func TestFillsAndFails(t *testing.T) {
	d, dir := mounted(t, 0)
	d.SetCapacity(2 * pageSize)
	require.ErrorIs(t, fsys.WriteFile(dir+"/f", make([]byte, 2*pageSize+1), 0o644), syscall.ENOSPC)
	require.NoError(t, fsys.WriteFile(dir+"/f", make([]byte, 2*pageSize), 0o644))
	require.ErrorIs(t, fsys.Mkdir(dir+"/d", 0o755), syscall.ENOSPC)
	d.Fail(syscall.EIO)
	require.ErrorIs(t, fsys.Remove(dir+"/f"), syscall.EIO)
	d.Fail(nil)
	require.ErrorIs(t, fsys.Rename(dir+"/f", t.TempDir()+"/f"), syscall.EXDEV)
	require.NoError(t, fsys.Remove(dir+"/f"))
	_, available, err := fsys.Space(dir)
	require.NoError(t, err)
	require.EqualValues(t, 2*pageSize, available)
}
