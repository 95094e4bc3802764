package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// rejectsNoWait reports whether the file system containing path rejects reads with RWF_NOWAIT, which the
// engine uses to distinguish cached data from data that needs the disk. It returns false if the file cannot
// be opened.
func rejectsNoWait(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = unix.Preadv2(int(f.Fd()), [][]byte{make([]byte, 1)}, 0, unix.RWF_NOWAIT)
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EPERM) // EPERM comes from a seccomp filter
}
