package reclaim

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/internal/env/fsys"
)

func shouldFreeGradually(f *os.File) bool {
	var file unix.Stat_t
	if unix.Fstat(int(f.Fd()), &file) != nil || file.Size <= StepBytes {
		return false
	}
	free, err := fsys.Available(f)
	return err == nil && free >= LeastFreeBytes && unreachable(f)
}

// unreachable reports whether f is the only reference to its file. Linux grants a write lease only if no
// process has another descriptor or mapping of the file, and an unlinked file cannot be opened later.
func unreachable(f *os.File) bool {
	var file unix.Stat_t
	if unix.Fstat(int(f.Fd()), &file) != nil || file.Nlink > 0 {
		return false
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
