//go:build unix

package profile

import (
	"os"
	"syscall"
)

// lockFile blocks until it has an exclusive lock on f. Closing f releases the lock.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }
