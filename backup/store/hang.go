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

// A call to a network mount whose server is away blocks, and nothing can interrupt it. Each call therefore runs on a
// goroutine of its own, which the caller can abandon.

const (
	// callTimeout bounds one call. The longest is a sync of steadyBytes.
	callTimeout = time.Minute
	// callGrace is how long a call may outlast its context, so that cancelled work can clean up on a sound mount.
	callGrace = 250 * time.Millisecond
	// maxAbandoned is the number of abandoned calls at which a store makes no more, since each keeps a thread.
	maxAbandoned = 256
)

var errHangs = errors.New("the file system is not responding; check the mount and its server")

// fileCall describes a call to the file system.
type fileCall struct {
	root, path string
	changes    bool // it replaces or removes the object at path
}

// abandonedCalls has the calls that have not returned, and for which nobody waits.
type abandonedCalls struct {
	mu    sync.Mutex
	calls []*fileCall
}

// abandoned belongs to the process, since stores are opened anew for each use.
var abandoned abandonedCalls

// add keeps c until done is closed.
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

// admits reports whether c may begin. An abandoned change can still take effect, so its object is unusable until then.
// Otherwise a late removal could delete a file that a new backup has just reused.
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

// run returns the error of call, or errHangs. In that case call may still be running.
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

// resultOf is run for a call with a result. A file that is opened too late is closed by the garbage collector.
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

// open opens a file by calling how with the path.
func (d dir) open(ctx context.Context, path string, how func(string) (*os.File, error)) (*file, error) {
	f, err := resultOf(ctx, d.access(path), func() (*os.File, error) { return how(path) })
	if err != nil {
		return nil, err
	}
	return &file{ctx: ctx, call: d.access(f.Name()), raw: f}, nil
}

// file is an open file whose calls can be abandoned. It is not safe for concurrent use.
type file struct {
	ctx  context.Context
	call fileCall
	raw  *os.File
	// buffer stands in for the caller's memory, which an abandoned call must not touch.
	buffer []byte
	// hung is the error of an abandoned read or write, after which the position in the file is unknown.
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

// transfer reads or writes the buffer.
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
