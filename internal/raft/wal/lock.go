package wal

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/arionkv/arion/internal/env/fsys"
)

// lockDir locks a log directory against other writers. The lock on the server's data directory is not enough,
// because the log may be stored elsewhere and be shared by mistake. If the file system does not support
// locking a directory, the log is used without a lock.
func lockDir(dir string) (unlock func() error, err error) {
	if fsys.Simulated(dir) {
		return nil, nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, closeFile(f, fmt.Errorf("%s is in use by another server", dir))
	}
	return func() error {
		// unlock explicitly: a child process that is starting may share the descriptor
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
		return f.Close()
	}, nil
}
