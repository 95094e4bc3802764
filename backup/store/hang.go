package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"
)

// A system call on a network mount blocks while the mount's server is unreachable, and cannot be interrupted.
// Each call therefore runs in its own goroutine, which the caller can abandon.

const (
	// callTimeout is the timeout for one file system call. The slowest call is a sync of steadyBytes of data.
	callTimeout = time.Minute
	// callGrace is how long a call may keep running after its context is done, so that a cancelled operation
	// can still clean up on a healthy mount.
	callGrace = 250 * time.Millisecond
	// maxAbandoned is the number of abandoned calls at which a store starts to reject new calls, because each
	// abandoned call blocks an OS thread.
	maxAbandoned = 256
)

var errHangs = errors.New("the file system is not responding; check the mount and its server")

// fileCall describes a call to the file system.
type fileCall struct {
	root, path string
	changes    bool // true if the call replaces or removes the object at path
}

// abandonedCalls tracks the file system calls that are still blocked after their callers stopped waiting.
type abandonedCalls struct {
	mu    sync.Mutex
	calls []*fileCall
}

// abandoned is shared by the whole process, because a store is reopened for every use.
var abandoned abandonedCalls

// add tracks c until done is closed.
func (a *abandonedCalls) add(c *fileCall, done <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls = append(a.calls, c)
	go func() {
		<-done
		a.mu.Lock()
		defer a.mu.Unlock()
		a.calls = slices.DeleteFunc(a.calls, func(other *fileCall) bool { return other == c })
	}()
}

// admits reports whether c may start. An abandoned write or removal can still take effect, so all calls on
// the same path are rejected until it returns. Otherwise a delayed removal could delete a file that a new
// backup has just reused.
func (a *abandonedCalls) admits(c fileCall) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	count := 0
	for _, other := range a.calls {
		if other.changes && other.path == c.path {
			return false
		}
		if other.root == c.root {
			count++
		}
	}
	return count < maxAbandoned
}

// run calls the given function and returns its error. If the function does not return in time, run returns
// errHangs, and the function may still be running.
func (c fileCall) run(ctx context.Context, call func() error) error {
	if !abandoned.admits(c) {
		return fmt.Errorf("%s: %w", c.path, errHangs)
	}
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = call()
	}()
	select {
	case <-done:
		return err
	case <-ctx.Done():
	case <-time.After(callTimeout - callGrace):
	}
	select {
	case <-done:
		return err
	case <-time.After(callGrace):
	}
	abandoned.add(&c, done)
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("%s: %w (%w)", c.path, errHangs, ctx.Err())
	}
	return fmt.Errorf("%s: %w", c.path, errHangs)
}

// resultOf is like fileCall.run, but for a function that also returns a value. If the function times out and
// later succeeds in opening a file, that file is closed by the garbage collector.
func resultOf[T any](ctx context.Context, c fileCall, call func() (T, error)) (T, error) {
	var result, none T
	err := c.run(ctx, func() (err error) {
		result, err = call()
		return err
	})
	if errors.Is(err, errHangs) {
		return none, err
	}
	return result, err
}

func (d dir) access(path string) fileCall { return fileCall{root: d.root, path: path} }

func (d dir) change(path string) fileCall { return fileCall{root: d.root, path: path, changes: true} }

func (d dir) stat(ctx context.Context, path string) (fs.FileInfo, error) {
	return resultOf(ctx, d.access(path), func() (fs.FileInfo, error) { return os.Stat(path) })
}

// open opens the file at path by calling the given function, such as os.Open.
func (d dir) open(ctx context.Context, path string, how func(string) (*os.File, error)) (*file, error) {
	f, err := resultOf(ctx, d.access(path), func() (*os.File, error) { return how(path) })
	if err != nil {
		return nil, err
	}
	return &file{ctx: ctx, call: d.access(f.Name()), raw: f}, nil
}

// file is an open file whose system calls can be abandoned if they hang. It is not safe for concurrent use.
type file struct {
	ctx  context.Context
	call fileCall
	raw  *os.File
	// buffer is used for I/O instead of the caller's slice, which an abandoned call must not access.
	buffer []byte
	// hung is the error from an abandoned read or write. Once it is set, the file offset is unknown, so further
	// reads and writes fail.
	hung error
}

func (f *file) Read(b []byte) (int, error) {
	size := min(len(b), steadyBytes)
	f.buffer = slices.Grow(f.buffer[:0], size)[:size]
	n, err := f.transfer(f.raw.Read)
	return copy(b, f.buffer[:n]), err
}

func (f *file) Write(b []byte) (int, error) {
	f.buffer = append(f.buffer[:0], b...)
	return f.transfer(f.raw.Write)
}

// transfer calls the given read or write function with f.buffer.
func (f *file) transfer(call func([]byte) (int, error)) (int, error) {
	if f.hung != nil {
		return 0, f.hung
	}
	buffer := f.buffer
	n, err := resultOf(f.ctx, f.call, func() (int, error) { return call(buffer) })
	if errors.Is(err, errHangs) {
		f.hung, f.buffer = err, nil
	}
	return n, err
}

func (f *file) ReadDir(n int) ([]fs.DirEntry, error) {
	return resultOf(f.ctx, f.call, func() ([]fs.DirEntry, error) { return f.raw.ReadDir(n) })
}

func (f *file) Sync() error { return f.call.run(f.ctx, f.raw.Sync) }

func (f *file) Close() error { return f.call.run(f.ctx, f.raw.Close) }
