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

// unhandledFailures tracks the errors of Deferreds whose results have not been read. A program may read a
// result at any later time, so an error is reported as unhandled only once its Deferred has become
// unreachable.
type unhandledFailures struct {
	hooks *hooks
	// Once closed is set, the program's logger gets nothing more, because the program may dispose of it after Close.
	// Logging continues while Drain or Close is running; drains counts those calls.
	closed *atomic.Bool
	drains atomic.Int32

	mu     sync.Mutex
	unread map[*unreadFailure]struct{}
	// reporting lets flush wait for a report that the garbage collector has started.
	reporting sync.Mutex
}

type unreadFailure struct {
	err     error
	chain   weak.Pointer[chain]
	cleanup runtime.Cleanup
}

// watch starts tracking the error of a chain. It returns nil if the error is not worth reporting. The failure of a mere
// read is reported only to the program's own logger or hook.
func (u *unhandledFailures) watch(ch *chain) *unreadFailure {
	if u.hooks.log == nil && len(u.hooks.unhandled) == 0 && !ch.hasEffects {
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

// lookups are the operations for which a missing record is a normal result. For any other operation, it means
// that a write was not applied.
var lookups = []string{opGet.name, opGetRecord.name, opBatchGet.name, opTTL.name, "nearest"}

// isAnswer reports whether err only means that a read found no record, or that a scan is complete. io.EOF
// counts only if it is not wrapped, because a broken connection or a codec may wrap it too.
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

// forget stops tracking a failure, and reports whether it was still being tracked.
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
	if u.hooks.log == nil || u.drains.Load() > 0 || !u.closed.Load() {
		u.hooks.alert("unhandled failure of a Deferred", "error", f.err)
	}
	for _, hook := range u.hooks.unhandled {
		hook.OnUnhandled(f.err)
	}
}

// flush reports the failures of all unreachable Deferreds now, because the program may exit before its next
// garbage collection.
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

// afterFunc is like time.AfterFunc, for a function f that references a chain. The runtime may retain a
// stopped timer until its deadline, which would keep the chain reachable and make flush miss its error. The
// returned stop function therefore also drops the reference to f.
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
