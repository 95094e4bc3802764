//go:build linux || darwin || freebsd

package fsys

import (
	"io/fs"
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

// spaceOf counts as df does, so that both show the same percentage.
func spaceOf(st *syscall.Statfs_t) (capacity, available int64) {
	block := int64(st.Bsize) //nolint:unconvert // the types differ between systems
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
