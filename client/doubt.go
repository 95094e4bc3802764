package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// A doubt marks an error whose outcome is unknown only because a gathering has left members running, which may or may
// not write. Errbacks get that error immediately. Wait and Result withdraw the doubt if the members have only read.
type doubt struct {
	original, marked error // without and with the unknown outcome
	class            Class // of the original

	mu    sync.Mutex
	work  []*gatheredWork
	until time.Time // Wait delays no longer
}

// longestDelay bounds the delay of Wait, because the members may in turn wait for the program to see the error. It
// lets them finish two calls that use up the default timeout.
const longestDelay = 10 * time.Second

// inDoubt is afterWrites for work that may never write. If err has doubts already, they now cover that work too.
func inDoubt(err error, work []*gatheredWork) error {
	if isInterruption(err) && !IsUnknownOutcome(err) {
		d := &doubt{original: err, until: time.Now().Add(longestDelay)}
		if !IsRetryable(err) {
			d.until = time.Now().Add(callbackGrace)
		}
		d.marked = amended(err, func(e *Error) {
			d.class = e.Class
			e.setUnknown(d)
		})
		err = d.marked
	}
	for _, d := range doubtsOf(err) {
		d.cover(work)
	}
	return err
}

// isUnknownBeyondDoubt reports whether err has an unknown outcome that cannot be withdrawn.
func isUnknownBeyondDoubt(err error) bool {
	return anyError(err, func(e *Error) bool { return e.Unknown && e.doubt == nil })
}

// doubtsOf returns the doubts in the tree of err.
func doubtsOf(err error) (doubts []*doubt) {
	anyError(err, func(e *Error) bool {
		if e.doubt != nil {
			doubts = append(doubts, e.doubt)
		}
		return false
	})
	return doubts
}

func (d *doubt) cover(work []*gatheredWork) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range work {
		if !slices.Contains(d.work, w) {
			d.work = append(d.work, w)
		}
	}
}

func (d *doubt) endDelayBy(deadline time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.until = earlier(d.until, deadline)
}

// remains waits until limit at most, and reports whether something has been or may still be written.
func (d *doubt) remains(ctx context.Context, limit time.Time) bool {
	d.mu.Lock()
	work := d.work
	limit = earlier(limit, d.until)
	d.mu.Unlock()
	return slices.ContainsFunc(work, func(w *gatheredWork) bool {
		w.await(ctx, limit)
		return w.mayWrite()
	})
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// withoutDoubt returns err with a known outcome, if its doubts prove unfounded within delay, and within half of the
// time that ctx has left. Otherwise it returns err.
func withoutDoubt(ctx context.Context, err error, delay time.Duration) error {
	doubts := doubtsOf(err)
	if len(doubts) == 0 || isUnknownBeyondDoubt(err) {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok {
		delay = min(delay, time.Until(deadline)/2)
	}
	limit := time.Now().Add(delay)
	if slices.ContainsFunc(doubts, func(d *doubt) bool { return d.remains(ctx, limit) }) {
		return err
	}
	if err == doubts[0].marked { //nolint:errorlint // no callback has changed it
		return doubts[0].original
	}
	if e, ok := err.(*Error); ok && len(doubts) == 1 && e.doubt != nil { //nolint:errorlint // as in amended
		return e.cleared()
	}
	return &clearedError{err}
}

func (e *Error) cleared() *Error {
	own := *e
	if e.doubt != nil {
		own.Unknown, own.Class = false, e.doubt.class
		own.doubt = nil
	}
	return &own
}

// clearedError stands for an error of the application that wraps errors whose doubts are withdrawn.
type clearedError struct{ wrapper error }

func (e *clearedError) Error() string {
	return strings.ReplaceAll(e.wrapper.Error(), unknownSuffix, "")
}

func (e *clearedError) Timeout() bool { return timeouts.Is(e.wrapper) }

func (e *clearedError) Unwrap() []error {
	first, _ := errors.AsType[*Error](e.wrapper)
	return []error{first.cleared(), e.wrapper}
}
