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
	block := int64(st.Bsize) //nolint:unconvert // the types differ between systems
	return int64(st.Blocks) * block, int64(st.Bavail) * block, nil
}

func realDevice(path string) any {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return nil
	}
	return st.Dev
}
