package fsys

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// OpenFile is like os.OpenFile, but also supports simulated file systems.
func OpenFile(path string, flag int, perm fs.FileMode) (File, error) {
	if m := at(path); m != nil {
		return m.OpenFile(path, flag, perm)
	}
	f, err := os.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Open is like os.Open, but also supports simulated file systems.
func Open(path string) (File, error) { return OpenFile(path, os.O_RDONLY, 0) }

// Create is like os.Create, but also supports simulated file systems.
func Create(path string) (File, error) {
	return OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o666)
}

// ReadFile is like os.ReadFile, but also supports simulated file systems.
func ReadFile(path string) ([]byte, error) {
	if !Simulated(path) {
		return os.ReadFile(path)
	}
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(f)
	return content, errors.Join(err, f.Close())
}

// WriteFile is like os.WriteFile, but also supports simulated file systems.
func WriteFile(path string, content []byte, perm fs.FileMode) error {
	f, err := OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// Stat is like os.Stat, but also supports simulated file systems.
func Stat(path string) (fs.FileInfo, error) {
	if m := at(path); m != nil {
		return m.Stat(path)
	}
	return os.Stat(path)
}

// ReadDir is like os.ReadDir, but also supports simulated file systems.
func ReadDir(path string) ([]fs.DirEntry, error) {
	if m := at(path); m != nil {
		return m.ReadDir(path)
	}
	return os.ReadDir(path)
}

// Mkdir is like os.Mkdir, but also supports simulated file systems.
func Mkdir(path string, perm fs.FileMode) error {
	if m := at(path); m != nil {
		return m.Mkdir(path, perm)
	}
	return os.Mkdir(path, perm)
}

// MkdirAll is like os.MkdirAll, but also supports simulated file systems.
func MkdirAll(path string, perm fs.FileMode) error {
	if !Simulated(path) {
		return os.MkdirAll(path, perm)
	}
	err := Mkdir(path, perm)
	if errors.Is(err, fs.ErrNotExist) {
		if err = MkdirAll(filepath.Dir(path), perm); err == nil {
			err = Mkdir(path, perm)
		}
	}
	if info, missing := Stat(path); missing == nil && info.IsDir() {
		return nil
	}
	return err
}

// MkdirTemp is like os.MkdirTemp, but also supports simulated file systems.
func MkdirTemp(dir, pattern string) (string, error) {
	if !Simulated(dir) {
		return os.MkdirTemp(dir, pattern)
	}
	prefix, suffix, _ := strings.Cut(pattern, "*")
	path := filepath.Join(dir, prefix+strconv.FormatUint(rand.Uint64(), 10)+suffix)
	return path, Mkdir(path, 0o700)
}

// Remove is like os.Remove, but also supports simulated file systems.
func Remove(path string) error {
	if m := at(path); m != nil {
		return m.Remove(path)
	}
	return os.Remove(path)
}

// RemoveAll is like os.RemoveAll, but also supports simulated file systems.
func RemoveAll(path string) error {
	if !Simulated(path) {
		return os.RemoveAll(path)
	}
	err := Remove(path)
	if errors.Is(err, syscall.ENOTEMPTY) {
		entries, _ := ReadDir(path) // if this fails, the second Remove returns an error
		for _, e := range entries {
			if err := RemoveAll(filepath.Join(path, e.Name())); err != nil {
				return err
			}
		}
		err = Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Rename is like os.Rename, but also supports simulated file systems.
func Rename(from, to string) error {
	switch m := at(from); {
	case m != at(to):
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.EXDEV}
	case m != nil:
		return m.Rename(from, to)
	}
	return os.Rename(from, to)
}

// Symlink is like os.Symlink, but also supports simulated file systems.
func Symlink(target, path string) error {
	if m := at(path); m != nil {
		return m.Symlink(target, path)
	}
	return os.Symlink(target, path)
}

// Readlink is like os.Readlink, but also supports simulated file systems.
func Readlink(path string) (string, error) {
	if m := at(path); m != nil {
		return m.Readlink(path)
	}
	return os.Readlink(path)
}

// Space returns the capacity and the available space, in bytes, of the file system that contains path. Both
// values exclude free blocks that are reserved for root.
func Space(path string) (capacity, available int64, _ error) {
	if m := at(path); m != nil {
		capacity, available = m.Space()
		return capacity, available, nil
	}
	return realSpace(path)
}

// DirFS is like os.DirFS, but also supports simulated file systems.
func DirFS(dir string) fs.FS { return dirFS(dir) }

type dirFS string

func (d dirFS) path(name string) string { return filepath.Join(string(d), name) }

func (d dirFS) Open(name string) (fs.File, error)          { return Open(d.path(name)) }
func (d dirFS) Stat(name string) (fs.FileInfo, error)      { return Stat(d.path(name)) }
func (d dirFS) ReadDir(name string) ([]fs.DirEntry, error) { return ReadDir(d.path(name)) }

// WalkDir is like filepath.WalkDir, but also supports simulated file systems.
func WalkDir(root string, visit fs.WalkDirFunc) error {
	if !Simulated(root) {
		return filepath.WalkDir(root, visit)
	}
	return fs.WalkDir(dirFS(root), ".", func(name string, e fs.DirEntry, err error) error {
		return visit(filepath.Join(root, name), e, err)
	})
}
