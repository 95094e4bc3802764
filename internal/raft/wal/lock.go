package wal

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/arionkv/arion/internal/env/fsys"
)

// lockDir keeps other writers out of a log. The lock on a server's data directory does not suffice,
// since the log may lie elsewhere and be shared by mistake. Where the file system cannot lock a
// directory, the log is used without a lock.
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
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // a child process that is just starting shares the file
		return f.Close()
	}, nil
}
