package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// The error of one step says nothing about the steps before it or beside it. This file makes the error of the whole
// true, for operations of several requests and for chains of Deferreds.

// amended returns a changed copy of an error of this package. Any other error is wrapped.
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

// amendedError stands for an error that wraps an *Error. errors.As finds the changed copy first.
type amendedError struct{ original, inner error }

func (e *amendedError) Unwrap() []error { return []error{e.inner, e.original} }

func (e *amendedError) Timeout() bool { return timeouts.Is(e.inner) || timeouts.Is(e.original) }

func (e *amendedError) Error() string {
	if IsUnknownOutcome(e.inner) && !IsUnknownOutcome(e.original) {
		return e.original.Error() + unknownSuffix
	}
	return e.original.Error()
}

// afterWrites returns the error of a whole whose other steps have, or may have, stored something. An interruption gets
// an unknown outcome, since it would otherwise say that nothing was done. An answer such as ErrNotFound stays as it is.
func afterWrites(err error) error {
	if err == nil || !isInterruption(err) || isUnknownBeyondDoubt(err) {
		return err
	}
	return amended(err, func(e *Error) { e.setUnknown(nil) })
}

func (e *Error) setUnknown(d *doubt) {
	e.Unknown, e.Class = true, code.ClassUnknownOutcome
	e.doubt = d
}

func isInterruption(err error) bool {
	return anyError(err, (*Error).isTransient) || isCancellation(err) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrClosed)
}

// unrepeatable returns err in a form of which IsRetryable is false.
func unrepeatable(err error) error {
	if !anyError(err, (*Error).isTransient) && !errors.Is(err, ErrCanceled) { // AddTimeout turns that into a timeout
		return err
	}
	return amended(err, func(e *Error) { e.partial = true })
}

func isPartial(err error) bool { return anyError(err, func(e *Error) bool { return e.partial }) }

func (ch *chain) mayHaveWrittenLocked() bool {
	return ch.writes.Load() > 0 || slices.ContainsFunc(ch.leftRunning, (*gatheredWork).mayWrite)
}

// answerForLocked makes the chain's errors take account of members that a gathering has left running.
func (ch *chain) answerForLocked(work *gatheredWork) {
	switch {
	case !work.mayWrite():
	case len(ch.leftRunning) < maxLeftRunning:
		ch.leftRunning = append(ch.leftRunning, work)
	default:
		ch.writes.Add(1)
	}
}

// errorOfWhole returns what the failure of one call means for this chain.
func (ch *chain) errorOfWhole(err error) error {
	if err == nil {
		return nil
	}
	ch.mu.Lock()
	leftRunning := ch.leftRunning
	ch.mu.Unlock()
	if ch.writes.Load() > 0 {
		return afterWrites(err)
	}
	if slices.ContainsFunc(leftRunning, (*gatheredWork).mayWrite) {
		return inDoubt(err, leftRunning)
	}
	return err
}

// errorOfCallback is errorOfWhole for an error that a callback has brought in. Unless it invites a repetition, it stays
// as the application has made it.
func (ch *chain) errorOfCallback(err error) error {
	if IsRetryable(err) || len(doubtsOf(err)) > 0 {
		return ch.errorOfWhole(err)
	}
	return err
}

// survey is the state of an unfinished chain and of all that it waits for.
type survey struct {
	wrote    bool      // a write is in flight, or has or may have taken effect
	mayStart bool      // a step that is still to run may make further calls
	starting bool      // such a step is running
	hasStep  bool      // a current step was found
	live     bool      // the context of a current step has not ended
	shared   bool      // a call was made with the waiter's context
	since    time.Time // when the latest result has arrived, or was due
	err      error     // of a call whose callbacks are unfinished
	// counted is wrote without the members that gatherings have left running.
	counted bool
	// awaitsProgram says that a Deferred of NewDeferred has not fired.
	awaitsProgram bool
	// inFunction says that a function of Async or AsyncOn has not returned.
	inFunction bool
}

// isWorthWaiting reports whether waiting can show that nothing is written.
func (s *survey) isWorthWaiting() bool { return !s.counted && !s.awaitsProgram }

// surveyOf examines a chain or a gathering. waiter is the Done channel of a waiter's context, or nil.
func surveyOf(root canceler, waiter <-chan struct{}) (s survey) {
	now := time.Now()
	walk(root, func(ch *chain) {
		s.wrote = s.wrote || ch.mayHaveWrittenLocked()
		s.counted = s.counted || ch.writes.Load() > 0
		s.shared = s.shared || (waiter != nil && ch.ctx != nil && ch.ctx.Done() == waiter)
		if !ch.settledLocked() {
			s.addLocked(ch, now)
		}
	}, func(canceler) {})
	if !s.hasStep { // a result is just passing from one chain to the next
		s.since = now
	}
	return s
}

func (s *survey) addLocked(ch *chain, now time.Time) {
	since, ended := endOf(ch.ctx, now)
	s.inFunction = s.inFunction || (ch.foreign && !ch.fired)
	s.starting = s.starting || ch.starting
	s.mayStart = s.mayStart || ch.starting || ch.first.isAsync() || slices.ContainsFunc(ch.more, callback.isAsync)
	switch ch.source.(type) {
	case *chain, *gathering:
		return
	case interface{ firedByProgram() }:
		s.awaitsProgram = true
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

// endOf returns the latest time at which a context can have ended. The timer of its deadline may be late.
func endOf(ctx context.Context, now time.Time) (_ time.Time, ended bool) {
	if ctx == nil {
		return now, false
	}
	if deadline, ok := ctx.Deadline(); ok && !now.Before(deadline) {
		return deadline, true
	}
	return now, ctx.Err() != nil
}

// callbackGrace is how long Wait gives a result to pass through the callbacks once the call's context has ended. It
// counts from the arrival of the result, or for a function that lingers, from the end of its context. So the waits
// for many Deferreds do not add up.
const callbackGrace = 50 * time.Millisecond

// lockOrExplain continues a Wait whose context has ended. If it returns nil, the chain has settled after all, and
// unlock must follow.
func (ch *chain) lockOrExplain(ctx context.Context) error {
	_ = context.Cause(ctx) // returns only when the cancellation has reached the contexts that derive from ctx
	s := surveyOf(ch, ctx.Done())
	if s.live && !s.shared {
		return ctx.Err()
	}
	settled := ch.lockWithinGrace(s.since)
	if settled {
		return nil
	}
	s = surveyOf(ch, nil)
	if !errors.Is(s.err, ctx.Err()) { // the callbacks may already have made something else of an earlier result
		s.err = ctx.Err()
	}
	if s.wrote || s.starting {
		return afterWrites(s.err)
	}
	return unrepeatable(s.err) // an errback may be repeating the call
}

func (ch *chain) lockWithinGrace(since time.Time) (settled bool) {
	grace, cancel := context.WithDeadline(context.Background(), since.Add(callbackGrace))
	defer cancel()
	return ch.lockWhenSettled(grace)
}
