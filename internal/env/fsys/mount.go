// Package fsys provides a server's access to the file system. Its functions mirror those of package os, and
// delegate to them unless a test has mounted a simulated file system at the path. As on a real machine, the
// directory in a server's configuration therefore determines which file system the server uses.
//
// All code that accesses a server's directories must use this package, except the RocksDB engine.
package fsys

import (
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// FS is a file system that can be mounted. Its methods behave like the functions of this package, and receive
// full paths that include the mount point.
type FS interface {
	OpenFile(path string, flag int, perm fs.FileMode) (File, error)
	Stat(path string) (fs.FileInfo, error)
	ReadDir(path string) ([]fs.DirEntry, error)
	Mkdir(path string, perm fs.FileMode) error
	Remove(path string) error
	Rename(from, to string) error
	Symlink(target, path string) error
	Readlink(path string) (string, error)
	Space() (capacity, available int64)
}

// File is an open file or directory. On the real file system it is an *os.File.
type File interface {
	io.ReadWriteSeeker
	io.ReaderAt
	io.WriterAt
	io.Closer
	Name() string
	Stat() (fs.FileInfo, error)
	Sync() error
	Truncate(size int64) error
}

type mount struct {
	dir string
	fs  FS
}

var (
	mounts   atomic.Pointer[[]*mount] // nil outside tests
	mounting sync.Mutex
)

// Mount mounts f at the absolute path dir until unmount is called. A later mount hides an earlier one.
func Mount(dir string, f FS) (unmount func()) {
	m := &mount{filepath.Clean(dir), f}
	editMounts(func(all []*mount) []*mount { return slices.Insert(all, 0, m) })
	return func() {
		editMounts(func(all []*mount) []*mount { return slices.DeleteFunc(all, func(o *mount) bool { return o == m }) })
	}
}

func editMounts(edit func([]*mount) []*mount) {
	mounting.Lock()
	defer mounting.Unlock()
	var all []*mount
	if old := mounts.Load(); old != nil {
		all = slices.Clone(*old)
	}
	all = edit(all)
	mounts.Store(&all)
}

// at returns the file system that is mounted at or above path, or nil for the real one.
func at(path string) FS {
	all := mounts.Load()
	if all == nil {
		return nil
	}
	for _, m := range *all {
		if rest, ok := strings.CutPrefix(path, m.dir); ok && (rest == "" || rest[0] == filepath.Separator) {
			return m.fs
		}
	}
	return nil
}

// Simulated reports whether path is on a file system that was mounted with Mount.
func Simulated(path string) bool { return at(path) != nil }
