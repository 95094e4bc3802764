//go:build linux || darwin || freebsd

package fsys

import (
	"io/fs"
	"os"
	"syscall"
)

func realSpace(path string) (capacity, available int64, _ error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return 0, 0, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	capacity, available = spaceOf(&st)
	return capacity, available, nil
}

// Available returns the available space in bytes, as defined by Space, on the file system that contains f. It
// works even if f has been deleted.
func Available(f *os.File) (int64, error) {
	var st syscall.Statfs_t
	if err := syscall.Fstatfs(int(f.Fd()), &st); err != nil {
		return 0, &fs.PathError{Op: "fstatfs", Path: f.Name(), Err: err}
	}
	_, available := spaceOf(&st)
	return available, nil
}

// spaceOf computes capacity and available space the same way as df, so that both report the same percentage.
func spaceOf(st *syscall.Statfs_t) (capacity, available int64) {
	block := blockBytes(st)
	used, free := int64(st.Blocks-st.Bfree), int64(st.Bavail)
	return (used + free) * block, free * block
}

func realDevice(path string) any {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return nil
	}
	return st.Dev
}
