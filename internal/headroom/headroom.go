// Package headroom sets aside disk space for the small writes that a server needs in order to start, and to delete a
// table. Without it, a disk that another program has filled could be freed only by hand.
//
// The space is held by a file, which is shortened step by step when such a write fails. It is never released in
// advance, because the other program would take it.
package headroom

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/arionkv/arion/internal/env/fsys"
)

// FileName is the name of the file that holds the space.
const FileName = "headroom"

const (
	fileBytes = 4 << 20
	stepBytes = 256 << 10
	// ampleBytes is the free space below which the file does not grow.
	ampleBytes = 8 * fileBytes
)

// mu serialises the changes of all headroom files.
var mu sync.Mutex

// Exhausted reports whether err is a system call's error for a full disk or an exceeded quota.
func Exhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Use calls write, and returns its error. As long as write fails for lack of space, Use releases more of the headroom
// in dir and calls write again. If write succeeds at the first attempt, Use creates or refills the headroom.
func Use(dir string, write func() error) error { return use(dir, 0, write) }

// UseSparingly is like Use, but leaves enough headroom to restart the server and to delete a table.
func UseSparingly(dir string, write func() error) error { return use(dir, fileBytes/4, write) }

func use(dir string, keep int64, write func() error) error {
	err := write()
	if err == nil {
		_ = refill(dir) // the next call tries again
	}
	for Exhausted(err) && release(dir, keep) == nil {
		err = write()
	}
	return err
}

// refill brings the file to its full size, unless the disk is short of space. Simulated disks get no headroom, because
// it would take the memory of tests.
func refill(dir string) error {
	if fsys.Simulated(dir) {
		return nil
	}
	mu.Lock()
	defer mu.Unlock()
	if _, available, err := fsys.Space(dir); err != nil || available < ampleBytes {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil && size < fileBytes {
		// Zeros would take no space on a file system that compresses.
		_, err = io.CopyN(f, rand.NewChaCha8([32]byte{}), fileBytes-size)
	}
	return errors.Join(err, f.Close())
}

// release frees one step of the file's space. It returns an error if no more than keep bytes are left.
func release(dir string, keep int64) error {
	mu.Lock()
	defer mu.Unlock()
	f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if size <= keep {
		return io.EOF
	}
	if err := f.Truncate(max(keep, size-stepBytes)); err != nil {
		return err
	}
	_ = f.Sync() // a journalling file system reuses the blocks only after a commit
	return nil
}
