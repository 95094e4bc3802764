package memdisk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
)

// file implements fsys.File. The disk's lock guards it.
type file struct {
	disk   *Disk
	tree   *tree
	node   *inode
	path   string
	flag   int
	offset int64
	closed bool
}

// OpenFile implements fsys.FS.
func (d *Disk) OpenFile(path string, flag int, perm fs.FileMode) (fsys.File, error) {
	f := &file{disk: d, path: path, flag: flag}
	run := d.look
	if flag&(os.O_CREATE|os.O_TRUNC) != 0 {
		run = d.change
	}
	err := run("open", path, func() (err error) {
		f.tree = d.tree
		switch f.node, err = d.find(path); {
		case flag&os.O_CREATE != 0 && (errors.Is(err, syscall.ENOENT) || flag&os.O_EXCL != 0):
			f.node = newInode(perm)
			return d.create(path, f.node)
		case err != nil:
			return err
		case f.node.mode.IsDir() && f.writable():
			return syscall.EISDIR
		case flag&os.O_TRUNC != 0:
			return f.resize(0)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (f *file) writable() bool { return f.flag&(os.O_WRONLY|os.O_RDWR) != 0 }

// ifOpen returns op, made to fail once the file is closed.
func (f *file) ifOpen(op func() error) func() error {
	return func() error {
		if f.closed {
			return fs.ErrClosed
		}
		return op()
	}
}

func (f *file) resize(size int64) error {
	if !f.writable() {
		return syscall.EBADF
	}
	n := f.node
	if !n.removed {
		more := footprint(size) - footprint(n.size)
		if err := f.disk.room(more); err != nil {
			return err
		}
		f.tree.used += more
	}
	if size < n.size {
		n.clearFrom(size)
	}
	n.size, n.modified = size, time.Now()
	return nil
}

func (f *file) Truncate(size int64) error {
	return f.disk.change("truncate", f.path, f.ifOpen(func() error { return f.resize(size) }))
}

func (f *file) WriteAt(b []byte, at int64) (int, error) { return f.write(b, &at) }
func (f *file) Write(b []byte) (int, error)             { return f.write(b, &f.offset) }

func (f *file) write(b []byte, at *int64) (n int, err error) {
	write := f.ifOpen(func() error {
		if f.flag&os.O_APPEND != 0 {
			*at = f.node.size
		}
		if err := f.resize(max(f.node.size, *at+int64(len(b)))); err != nil {
			return err
		}
		f.node.write(b, *at)
		n = len(b)
		*at += int64(n)
		return nil
	})
	err = f.disk.changeOr("write", f.path, write, func() {
		b = b[:len(b)/2]
		_ = write() // the injected error is returned in any case
	})
	return n, err
}

func (f *file) Read(b []byte) (int, error) {
	n, err := f.read(b, &f.offset)
	if err == nil && n == 0 && len(b) > 0 {
		err = io.EOF
	}
	return n, err
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.read(b, &at)
	if err == nil && n < len(b) {
		err = io.EOF
	}
	return n, err
}

func (f *file) read(b []byte, at *int64) (n int, err error) {
	err = f.disk.look("read", f.path, f.ifOpen(func() error {
		switch {
		case f.node.mode.IsDir():
			return syscall.EISDIR
		case f.flag&os.O_WRONLY != 0:
			return syscall.EBADF
		}
		n = int(max(0, min(int64(len(b)), f.node.size-*at)))
		f.node.read(b[:n], *at)
		*at += int64(n)
		return nil
	}))
	return n, err
}

func (f *file) Seek(offset int64, whence int) (int64, error) {
	err := f.disk.look("seek", f.path, f.ifOpen(func() error {
		switch whence {
		case io.SeekCurrent:
			offset += f.offset
		case io.SeekEnd:
			offset += f.node.size
		}
		if offset < 0 {
			return syscall.EINVAL
		}
		f.offset = offset
		return nil
	}))
	return offset, err
}

func (f *file) Sync() error {
	f.disk.awaitSync(f.path)
	return f.disk.changeOr("sync", f.path, f.ifOpen(func() error {
		if f.node.mode.IsDir() {
			f.tree.syncNames(f.node)
		} else {
			f.node.syncContent()
		}
		return nil
	}), f.node.abandonContent)
}

func (f *file) Stat() (found fs.FileInfo, err error) {
	err = f.disk.look("stat", f.path, f.ifOpen(func() error {
		found = f.node.info(filepath.Base(f.path))
		return nil
	}))
	return found, err
}

func (f *file) Close() error {
	return f.disk.look("close", f.path, f.ifOpen(func() error {
		f.closed = true
		return nil
	}))
}

func (f *file) Name() string { return f.path }
