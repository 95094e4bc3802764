//go:build unix

package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/toolapi"
)

// This file decides when Open returns. The process that gets the directory's lock follows the table
// itself (open). With Options.Shared the others watch its progress in the file "current", and then
// wait in the background for the lock (standBy).
//
// A copy has caught up when its UpTo has passed the start, both by this machine's clock and by the
// shards' (present). The former alone would accept an old copy if it is slow. The latter alone would
// do so after an election, when a leader may not yet have applied everything. Clock skew therefore
// lengthens the wait. Only if the shards do not answer is the local clock trusted.

// Open follows a table into a directory, and returns once the copy has caught up with what
// had been written when it was called. Where waiting is of no use, it fails at once: the
// directory has a copy of another table or cluster, or none, and there is no such table, the login
// fails or the disk runs full.
//
// ctx bounds only the waiting; the copy follows the table until Close. If this machine's clock is
// ahead of the servers', Open takes longer by the difference.
func Open(ctx context.Context, metas []string, table, dir string, o Options) (*Reader, error) {
	o.StartTimeout = cmp.Or(o.StartTimeout, time.Minute)
	f := &follower{o: o, metas: metas, table: table, caughtUp: make(chan struct{}), stopped: make(chan struct{})}
	f.deadline = time.Now().Add(o.StartTimeout)
	defer reportProgress(dir, o.OnProgress)()
	began := time.Now()
	target := sync.OnceValue(func() time.Time { return f.present(ctx, dir, began) })
	for {
		w, err := openWriterOf(dir, table)
		if err == nil {
			f.w = w
			return f.open(ctx)
		}
		if !o.Shared || !errors.Is(err, ErrLocked) {
			return nil, err
		}
		late := f.overdue(dir)
		r, err := openComplete(dir, table)
		if errors.Is(err, client.ErrInvalidArgument) {
			return nil, err
		}
		if err == nil {
			if at := target(); r.UpTo().After(at) || late && !o.NeverStale {
				f.standBy(r)
				return r, nil
			}
			err = r.Close()
		}
		if late {
			return nil,
				errors.Join(fmt.Errorf(
					"the local copy, maintained by another process, has not caught up after %v", o.StartTimeout), err)
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

const (
	// lookAgain is the pause between looks at how far another process is, takeOverEvery that
	// between attempts to go on in its place.
	lookAgain     = 20 * time.Millisecond
	takeOverEvery = 300 * time.Millisecond

	clockTimeout  = 3 * time.Second
	progressEvery = 5 * time.Second
)

// open starts following with f.w, and waits until the copy has caught up or may be served stale. On
// failure it closes the writer.
func (f *follower) open(ctx context.Context) (*Reader, error) {
	r, err := openReader(f.w.dir, f.table)
	if err != nil {
		return nil, errors.Join(err, f.w.close())
	}
	_, free, _ := fsys.Space(r.dir) // for the text of an error only
	f.begin(r, f.run)
	f.deadline = time.Now().Add(f.o.StartTimeout)
	for err == nil {
		select {
		case <-f.caughtUp:
			r.generation() // maps the copy, so that it can be read even if its files are removed
			return r, nil
		case <-f.stopped:
			return nil, errors.Join(f.giveUp(free), r.Close())
		case <-time.After(time.Until(f.deadline)):
			if f.overdue(r.dir) {
				err = fmt.Errorf("the copy has not caught up after %v", f.o.StartTimeout)
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if !f.o.NeverStale && ctx.Err() == nil && r.until() > 0 {
		f.serve()
		return r, nil
	}
	if last := f.lastError(); last != nil {
		err = fmt.Errorf("%w: %w", err, last)
	}
	return nil, errors.Join(err, r.Close())
}

// overdue reports whether Open has waited long enough. It extends the deadline while the first copy
// advances, in this process or another: a copy cannot be resumed, so a table that takes longer than
// StartTimeout could otherwise never be opened.
func (f *follower) overdue(dir string) bool {
	if time.Now().Before(f.deadline) {
		return false
	}
	h, err := openHead(dir)
	if err != nil || h.load(untilAt) > 0 || h.load(receivedAt) <= f.received {
		return true
	}
	f.deadline, f.received = time.Now().Add(f.o.StartTimeout), h.load(receivedAt)
	return false
}

// standBy polls for the directory's lock in the background, and becomes the writer when it gets it.
// The kernel releases the lock of a process that dies, so this covers crashes too.
func (f *follower) standBy(r *Reader) {
	f.serve()
	f.begin(r, func() {
		for {
			select {
			case <-time.After(takeOverEvery):
			case <-f.ctx.Done():
				return
			}
			if w, err := openWriterOf(r.dir, f.table); err == nil {
				f.w = w
				f.run()
				return
			}
		}
	})
}

// begin runs in the background until the reader is closed.
func (f *follower) begin(r *Reader, run func()) {
	r.follower = f
	f.ctx, f.cancel = context.WithCancel(context.Background())
	go func() {
		defer close(f.stopped)
		run()
	}()
}

// present returns the time that a copy must pass to have everything written so far: local, or the
// shards' clock if that is later. It gives up after clockTimeout, so that one shard that is down
// does not keep the others from being followed.
func (f *follower) present(ctx context.Context, dir string, local time.Time) time.Time {
	ctx, cancel := context.WithTimeout(ctx, min(clockTimeout, f.o.StartTimeout/2))
	defer cancel()
	c, _, err := f.connect(ctx, dir)
	if err != nil {
		return local
	}
	defer c.Close()
	if clock, err := toolapi.Of(c.Table(f.table)).ChangesClock(ctx); err == nil && clock.After(local) {
		return clock
	}
	return local
}

// reportProgress calls report periodically until stop, which waits for a call that is running.
func reportProgress(dir string, report func(received uint64)) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for report != nil {
			select {
			case <-done:
				return
			case <-time.After(progressEvery):
			}
			if h, err := openHead(dir); err == nil {
				report(h.load(receivedAt))
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
	}
}

// giveUp returns the error that has ended following before there was a copy to serve. If the disk
// ran full, it removes the unfinished copy and adds the sizes. The change feed does not tell the size
// of a table, so only a lower bound is known, and only now.
func (f *follower) giveUp(freeBefore int64) error {
	err := f.lastError()
	if !errors.Is(err, syscall.ENOSPC) || f.w.removed() {
		return err
	}
	f.w.sweep(f.w.load(generationAt))
	return fmt.Errorf("not enough disk space for table %s: its copy needs at least %d MB, and up to twice that while "+
		"it is being made, but only %d MB were free in %s: %w",
		f.table, f.w.live>>20, freeBefore>>20, f.w.dir, err)
}
