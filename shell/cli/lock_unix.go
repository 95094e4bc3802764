//go:build unix

package cli

import (
	"errors"
	"os"
	"syscall"
)

// tryLock tries to lock f, and returns false if another process holds the lock. It returns true on a file
// system that does not support locks. It uses fcntl rather than flock, because a script may already hold an
// flock on the file while it runs the command.
func tryLock(f *os.File) bool {
	err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK})
	return !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EACCES)
}
