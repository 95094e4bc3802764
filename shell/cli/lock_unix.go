//go:build unix

package cli

import (
	"errors"
	"os"
	"syscall"
)

// tryLock returns false if another process has locked f. A file system without locks admits everybody. The lock is not
// an flock, which a script may already hold around the command.
func tryLock(f *os.File) bool {
	err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
	return !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EACCES)
}
