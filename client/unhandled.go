package client

import (
	"errors"
	"io"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

// unhandledFailures has the errors of Deferreds that nobody has read yet. A program may read a result at any later
// time, so an error is reported only once its Deferred has become unreachable.
type unhandledFailures struct {
	hooks *hooks
	// closed ends the reports to the logger, which a program may dispose of after Close. drains counts the running calls
	// of Drain, which still make them.
	closed *atomic.Bool
	drains atomic.Int32

	mu     sync.Mutex
	unread map[*unreadFailure]struct{}
	// reporting lets flush wait for a report that the garbage collector has begun.
	reporting sync.Mutex
}

type unreadFailure struct {
	err     error
	chain   weak.Pointer[chain]
	cleanup runtime.Cleanup
}

// watch notes the error of a chain. It returns nil if nobody wants reports.
func (u *unhandledFailures) watch(ch *chain) *unreadFailure {
	if u.hooks.log == nil && len(u.hooks.unhandled) == 0 {
		return nil
	}
	if errors.Is(ch.err, ErrCanceled) && !IsUnknownOutcome(ch.err) && !ch.hasEffects {
		return nil
	}
	if isAnswer(ch.err) {
		return nil
	}
	f := &unreadFailure{err: ch.err, chain: weak.Make(ch)}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.unread == nil {
		u.unread = map[*unreadFailure]struct{}{}
	}
	u.unread[f] = struct{}{}
	f.cleanup = runtime.AddCleanup(ch, u.report, f)
	return f
}

// lookups are the operations for which a missing record is an answer. For the others it means that a write was lost.
var lookups = []string{opGet.name, opGetRecord.name, opBatchGet.name, opTTL.name, "nearest"}

// isAnswer reports whether err says no more than that a read has found no record, or that a scan has ended. A broken
// connection or a codec may wrap io.EOF too, so that counts only by itself.
func isAnswer(err error) bool {
	return err == io.EOF || isMiss(err) //nolint:errorlint // see above
}

func isMiss(err error) bool {
	switch e := err.(type) { //nolint:errorlint // this is the unwrapping
	case nil:
		return false
	case *Error:
		return errors.Is(e.Kind, ErrNotFound) && slices.Contains(lookups, e.Op)
	case interface{ Unwrap() []error }:
		return !slices.ContainsFunc(e.Unwrap(), func(err error) bool { return !isMiss(err) })
	}
	return isMiss(errors.Unwrap(err))
}

// forget reports whether the failure was still watched.
func (u *unhandledFailures) forget(f *unreadFailure) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, watched := u.unread[f]
	delete(u.unread, f)
	return watched
}

func (u *unhandledFailures) report(f *unreadFailure) {
	u.reporting.Lock()
	defer u.reporting.Unlock()
	watched := u.forget(f)
	if !watched {
		return
	}
	if u.drains.Load() > 0 || !u.closed.Load() {
		u.hooks.logf(LevelWarn, "unhandled failure of a Deferred", "error", f.err)
	}
	for _, hook := range u.hooks.unhandled {
		hook.OnUnhandled(f.err)
	}
}

// flush makes the reports that are due, since the program may exit before its next garbage collection.
func (u *unhandledFailures) flush() {
	unread := u.list()
	if len(unread) > 0 {
		runtime.GC()
	}
	for _, f := range unread {
		if f.chain.Value() == nil {
			u.report(f)
		}
	}
}

func (u *unhandledFailures) list() []*unreadFailure {
	u.reporting.Lock()
	defer u.reporting.Unlock()
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Collect(maps.Keys(u.unread))
}

// afterFunc is time.AfterFunc for an f that refers to a chain. The runtime may keep a stopped timer until it is due,
// which would keep the chain reachable and make flush miss its error. So stop also drops f.
func afterFunc(d time.Duration, f func()) (stop func()) {
	var pending atomic.Pointer[func()]
	pending.Store(&f)
	timer := time.AfterFunc(d, func() {
		if due := pending.Load(); due != nil {
			(*due)()
		}
	})
	return func() {
		timer.Stop()
		pending.Store(nil)
	}
}
