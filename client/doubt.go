package client

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// A doubt marks an error's outcome as provisionally unknown. It is used when a Deferred that waits for several
// other Deferreds (a gathering) has delivered its result while some of them are still running and may yet write.
//
// Error callbacks receive the error immediately, with an unknown outcome. IsUnknownOutcome ignores the mark as soon as
// the remaining Deferreds have finished without writing. The error's fields cannot change, because other goroutines
// may be reading them, so Wait and Result return a copy without the mark where they can.
type doubt struct {
	original, marked error // the error without and with the unknown outcome
	class            Class // the class of the original error

	mu    sync.Mutex
	work  []*gatheredWork
	until time.Time // the latest time until which Wait delays
}

// longestDelay limits how long Wait delays returning an error in order to find out whether operations that are
// still running will write; see the doubt type. A limit is needed because those operations may themselves be
// waiting for the program to see the error. The limit is long enough for two calls that each take the default
// timeout.
const longestDelay = 10 * time.Second

// inDoubt marks err as having an unknown outcome, as afterWrites does. Here the mark is provisional (see the
// doubt type), because the given operations are still running and may finish without writing. If err already has
// provisional marks, those marks now also depend on the given operations.
func inDoubt(err error, work []*gatheredWork) error {
	if isInterruption(err) && !isMarkedUnknown(err) {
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

// isMarkedUnknown is like IsUnknownOutcome, but also counts doubts that no longer stand.
func isMarkedUnknown(err error) bool {
	return anyError(err, func(e *Error) bool { return e.Unknown })
}

func (e *Error) isUnknown() bool { return e.Unknown && (e.doubt == nil || e.doubt.stands()) }

// isDefinitelyUnknown reports whether err has an unknown outcome that is final, as opposed to a doubt that
// may be cleared later.
func isDefinitelyUnknown(err error) bool {
	return anyError(err, func(e *Error) bool { return e.Unknown && e.doubt == nil })
}

// doubtsOf returns the doubts of err and of all the errors that it wraps.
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

// stands reports whether the work that caused the doubt has written or may still write.
func (d *doubt) stands() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.work, (*gatheredWork).mayWrite)
}

// remains is like stands, but waits to find out, though not beyond the given time limit.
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

// withoutDoubt waits to see whether the running work that made the outcome of err unknown writes anything. If
// it does not, withoutDoubt returns err with a known outcome; otherwise it returns err unchanged. It waits
// for at most delay, and at most half of the time that remains in ctx.
func withoutDoubt(ctx context.Context, err error, delay time.Duration) error {
	doubts := doubtsOf(err)
	if len(doubts) == 0 || isDefinitelyUnknown(err) {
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
	if isPlainWrapper(err) {
		return &clearedError{err}
	}
	return err
}

// isPlainWrapper reports whether err has a type that no application can assert, such as the result of fmt.Errorf.
func isPlainWrapper(err error) bool {
	t := reflect.TypeOf(err)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	pkg := t.PkgPath()
	return pkg == "fmt" || pkg == "errors" || t == reflect.TypeFor[amendedError]() || timeouts.IsWrapper(err)
}

func (e *Error) cleared() *Error {
	own := *e
	if e.doubt != nil {
		own.Unknown, own.Class = false, e.doubt.class
		own.doubt = nil
	}
	return &own
}

// clearedError replaces a plain wrapper of client errors whose doubts no longer stand. It corrects the wrapper's text,
// and the fields of the *Error that errors.As finds.
type clearedError struct{ wrapper error }

func (e *clearedError) Error() string {
	return strings.ReplaceAll(e.wrapper.Error(), unknownSuffix, "")
}

func (e *clearedError) Timeout() bool { return timeouts.Is(e.wrapper) }

func (e *clearedError) Unwrap() []error {
	first, _ := errors.AsType[*Error](e.wrapper)
	return []error{first.cleared(), e.wrapper}
}
