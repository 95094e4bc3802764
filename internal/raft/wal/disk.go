package wal

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

// disk abstracts the log's directory, so that tests can simulate crashes. Creating, renaming or
// removing a file is durable only after SyncDir, and its content only after file.Sync.
type disk interface {
	Create(name string) (file, error) // an existing one is emptied
	Open(name string) (file, error)
	Rename(from, to string) error
	Remove(name string) error
	List() ([]string, error)
	SyncDir() error
	ReadFile(name string) ([]byte, error)
	// ReplaceFile replaces a file atomically. The new content is durable once it returns nil.
	ReplaceFile(name string, content []byte) error
}

type file interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
	Size() (int64, error)
	// Reserve gives an empty file size bytes of zeros that need not be written. It
	// may fail with errors.ErrUnsupported.
	Reserve(size int64) error
	Close() error
}

// dirDisk is a directory of the operating system.
type dirDisk struct {
	dir      string
	readOnly bool
}

func (d dirDisk) Create(name string) (file, error) {
	f, err := fsys.OpenFile(filepath.Join(d.dir, name), os.O_CREATE|os.O_RDWR|os.O_TRUNC, 0o644)
	return osFile{f}, err
}

func (d dirDisk) Open(name string) (file, error) {
	mode := os.O_RDWR
	if d.readOnly {
		mode = os.O_RDONLY
	}
	f, err := fsys.OpenFile(filepath.Join(d.dir, name), mode, 0)
	return osFile{f}, err
}

func (d dirDisk) Rename(from, to string) error {
	return fsys.Rename(filepath.Join(d.dir, from), filepath.Join(d.dir, to))
}

func (d dirDisk) Remove(name string) error { return fsys.Remove(filepath.Join(d.dir, name)) }

func (d dirDisk) List() ([]string, error) {
	entries, err := fsys.ReadDir(d.dir)
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d dirDisk) SyncDir() error { return durable.SyncDir(d.dir) }

func (d dirDisk) ReadFile(name string) ([]byte, error) {
	return fsys.ReadFile(filepath.Join(d.dir, name))
}

func (d dirDisk) ReplaceFile(name string, content []byte) error {
	return durable.ReplaceFile(filepath.Join(d.dir, name), content)
}

type osFile struct{ fsys.File }

func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// Sync makes the content durable, but not necessarily the timestamps. A segment's length never
// changes once it is in use.
func (f osFile) Sync() error {
	if native, ok := f.File.(*os.File); ok {
		return syncData(native)
	}
	return f.File.Sync()
}

// Reserve implements file.
func (f osFile) Reserve(size int64) error {
	if native, ok := f.File.(*os.File); ok {
		return reserve(native, size)
	}
	return f.Truncate(size) // a simulated file has no holes
}

// fillBytes is the size of fill's writes. Linux caches a file in pieces as large as the writes that made
// them, and every later write and sync looks at all blocks of the piece that it touches.
const fillBytes = 32 << 10

// fill zeroes [from, to), syncing after every megabyte. Syncing 64 MB at once stalled the log's own
// syncs, and thus all writes, for 50 to 300 ms.
func fill(f file, from, to int64) error {
	zeros := make([]byte, min(to-from, fillBytes))
	for from < to {
		for end := min(to, from+1<<20); from < end; {
			n := min(end-from, int64(len(zeros)))
			if _, err := f.WriteAt(zeros[:n], from); err != nil {
				return err
			}
			from += n
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// closeFile joins the outcome of Close to err.
func closeFile(f io.Closer, err error) error { return errors.Join(err, f.Close()) }
