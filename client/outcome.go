package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// The error of one step does not show whether earlier or concurrent steps wrote anything. This file adjusts
// errors so that they describe the outcome of the whole operation, both for operations that consist of
// several requests and for chains of Deferreds.

// amended copies err, applies the given function to the copy, and returns the copy. An error that does not come
// from this package is wrapped in an *Error first.
func amended(err error, change func(*Error)) error {
	var own Error
	switch e := err.(type) { //nolint:errorlint // a wrapper must not get lost
	case *BatchError:
		batch := *e
		batch.First = amended(e.First, change)
		return &batch
	case *Error:
		own = *e
	default:
		if inner, ok := errors.AsType[*Error](err); ok {
			return &amendedError{original: err, inner: amended(inner, change)}
		}
		own = *deferredError(kindOfLocal(err), err)
	}
	change(&own)
	return &own
}

// amendedError replaces an error that wraps an *Error, so that errors.As finds the modified copy of the
// *Error before the original.
type amendedError struct{ original, inner error }

func (e *amendedError) Unwrap() []error { return []error{e.inner, e.original} }

func (e *amendedError) Timeout() bool { return timeouts.Is(e.inner) || timeouts.Is(e.original) }

func (e *amendedError) Error() string {
	if IsUnknownOutcome(e.inner) && !IsUnknownOutcome(e.original) {
		return e.original.Error() + unknownSuffix
	}
	return e.original.Error()
}

// afterWrites adjusts the error of one step in a multi-step operation, when other steps may already have written
// data. An interruption such as a timeout is marked as having an unknown outcome, because the error would
// otherwise imply that nothing was written. A definite result such as ErrNotFound is returned unchanged.
func afterWrites(err error) error {
	if err == nil || !isInterruption(err) || IsUnknownOutcome(err) {
		return err
	}
	return amended(err, func(e *Error) { e.Unknown, e.Class = true, code.ClassUnknownOutcome })
}

func isInterruption(err error) bool {
	return anyError(err, (*Error).isTransient) || isCancellation(err) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrClosed)
}

// unrepeatable returns a version of err for which IsRetryable is false.
func unrepeatable(err error) error {
	// AddTimeout converts ErrCanceled into a retryable timeout
	if !anyError(err, (*Error).isTransient) && !errors.Is(err, ErrCanceled) {
		return err
	}
	return amended(err, func(e *Error) { e.partial = true })
}

func isPartial(err error) bool { return anyError(err, func(e *Error) bool { return e.partial }) }

func (ch *chain) mayHaveWrittenLocked() bool {
	return ch.writes.Load() > 0 || slices.ContainsFunc(ch.leftRunning, (*gatheredWork).mayWrite)
}

// trackRunningLocked records that members of a gathering are still running and may write, so that the chain's
// later errors take those writes into account.
func (ch *chain) trackRunningLocked(work *gatheredWork) {
	switch {
	case !work.mayWrite():
	case len(ch.leftRunning) < maxLeftRunning:
		ch.leftRunning = append(ch.leftRunning, work)
	default:
		ch.writes.Add(1)
	}
}

// errorOfWhole converts the error of one call into the error of the whole chain, taking the chain's other
// writes into account.
func (ch *chain) errorOfWhole(err error) error {
	if err == nil {
		return nil
	}
	ch.mu.Lock()
	wrote := ch.mayHaveWrittenLocked()
	ch.mu.Unlock()
	if wrote {
		return afterWrites(err)
	}
	return err
}

// errorOfCallback is like errorOfWhole, but handles an error that an application's callback returned. The error
// is returned unchanged, unless it is retryable.
func (ch *chain) errorOfCallback(err error) error {
	if IsRetryable(err) {
		return ch.errorOfWhole(err)
	}
	return err
}

// A survey is a snapshot of the state of an unfinished chain and of everything that the chain is waiting for.
type survey struct {
	wrote    bool      // a write is in flight, has taken effect, or may have taken effect
	mayStart bool      // a remaining step, or a function of the application, may make further calls
	starting bool      // a step that may make further calls is running now
	hasStep  bool      // a step in progress was found
	live     bool      // the context of a step in progress is still active
	shared   bool      // a call was made with the waiter's context
	since    time.Time // when the latest result arrived, or was due to arrive
	err      error     // the error of a call whose callbacks have not finished
}

// surveyOf returns a snapshot of the state of a chain or a gathering, including everything that it is waiting
// for. The channel argument is the Done channel of the waiting caller's context, or nil.
func surveyOf(root canceler, waiter <-chan struct{}) (s survey) {
	now := time.Now()
	walk(root, func(ch *chain) {
		s.wrote = s.wrote || ch.mayHaveWrittenLocked()
		s.shared = s.shared || (waiter != nil && ch.ctx != nil && ch.ctx.Done() == waiter)
		if !ch.settledLocked() {
			s.addLocked(ch, now)
		}
	}, func(canceler) {})
	if !s.hasStep { // a result is being handed from one chain to the next
		s.since = now
	}
	return s
}

func (s *survey) addLocked(ch *chain, now time.Time) {
	since, ended := endOf(ch.ctx, now)
	s.mayStart = s.mayStart || (ch.foreign && !ch.fired)
	s.starting = s.starting || ch.starting
	s.mayStart = s.mayStart || ch.starting || ch.first.isAsync() || slices.ContainsFunc(ch.more, callback.isAsync)
	switch ch.source.(type) {
	case *chain, *gathering:
		return
	}
	s.hasStep = true
	s.live = s.live || !ended
	if ch.fired || ch.interrupted || ch.arrived.After(since) {
		since = ch.arrived
	}
	if ended && ch.owner != nil && since.After(s.since) {
		s.since = since
	}
	if s.err == nil {
		s.err = ch.arrivedErr
	}
}

// endOf reports whether ctx is done. If so, it also returns the context's deadline if that has passed, and the
// current time otherwise. It checks the deadline itself, because the context's timer may fire late.
func endOf(ctx context.Context, now time.Time) (_ time.Time, ended bool) {
	if ctx == nil {
		return now, false
	}
	if deadline, ok := ctx.Deadline(); ok && !now.Before(deadline) {
		return deadline, true
	}
	return now, ctx.Err() != nil
}

// callbackGrace is how long Wait allows a result to pass through the callbacks after the call's context is
// done. It is measured from the arrival of the result or, for a function that keeps running, from the
// cancellation of its context. Because it does not start with the call of Wait, the delays do not add up when
// waiting for many Deferreds in turn.
const callbackGrace = 50 * time.Millisecond

// lockOrExplain returns the error that Wait should report when its context is done. If the chain's final result
// still arrives in time, lockOrExplain instead returns nil with the lock held, and the caller must call unlock.
func (ch *chain) lockOrExplain(ctx context.Context) error {
	_ = context.Cause(ctx) // blocks until the cancellation has propagated to the contexts derived from ctx
	s := surveyOf(ch, ctx.Done())
	if s.live && !s.shared {
		return ctx.Err()
	}
	settled := ch.lockWithinGrace(s.since)
	if settled {
		return nil
	}
	s = surveyOf(ch, nil)
	if !errors.Is(s.err, ctx.Err()) { // the callbacks may already have replaced this earlier error
		s.err = ctx.Err()
	}
	if s.wrote || s.starting {
		return afterWrites(s.err)
	}
	return unrepeatable(s.err) // an errback may be retrying the call
}

func (ch *chain) lockWithinGrace(since time.Time) (settled bool) {
	grace, cancel := context.WithDeadline(context.Background(), since.Add(callbackGrace))
	defer cancel()
	return ch.lockWhenSettled(grace)
}
