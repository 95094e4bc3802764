package client

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrPending is given by Result while there is none.
var ErrPending = errors.New("result is not there yet")

// Deferred is a result that is there or will be, in the manner of Twisted: a
// value or an error, passing through a chain of callbacks.
//
// # The chain
//
// Each callback gets what the one before it returned; the first gets what the
// call produced. AddCallback sees values and passes errors by, AddErrback sees
// errors and passes values by, AddBoth sees either. An errback that returns a
// nil error has handled the trouble and the chain goes on with its value. What
// the last callback returned is what Wait and Result give. All methods return
// the Deferred itself and may be called from any goroutine.
//
// # Which goroutine
//
// A callback added before the result is there runs on one of the client's
// callback workers (WithCallbackWorkers). One added later runs at once on the
// goroutine that adds it, before AddCallback returns. Callbacks of one Deferred
// run one after the other, in the order added, each exactly once. A callback may
// make further asynchronous calls; one that blocks holds up a worker.
//
// # Panics
//
// A panic in a callback becomes a *PanicError, the error seen by the next errback.
// It is also logged. runtime.Goexit, which testing.T.Fatal calls, fails the Deferred too.
//
// # Errors
//
// The error of a chain is about the whole chain. If a call times out, is cancelled or
// finds the servers busy after an earlier call has written, IsUnknownOutcome is true.
// An error that no errback handles and nobody reads goes to the client's Logger and
// UnhandledHook, unless it only says that a read found no record or was cancelled, or that a scan has ended.
//
// # Cancel
//
// Cancel fires a Deferred that has not fired with ErrCanceled. A request that has
// not left this process is then never executed. One that has left cannot be
// called back: the server may execute it, its answer is dropped, and for a write
// IsUnknownOutcome is true of the error.
type Deferred[T any] struct {
	value T
	chain chain
}

// PanicError is a panic caught in a callback.
type PanicError struct {
	Value any
	Stack []byte
}

func (e *PanicError) Error() string { return fmt.Sprintf("panic in callback: %v", e.Value) }

// Unwrap gives the panic's value if it is an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// NewDeferred makes a Deferred for others to wait on; fire gives it its result.
// Only the first call of fire counts. The client cannot see the work behind this Deferred, so IsRetryable and
// IsUnknownOutcome ignore its successful writes: make writes with the asynchronous calls, or inside [Async].
func NewDeferred[T any]() (d *Deferred[T], fire func(T, error)) {
	return NewDeferredWithCancel[T](nil)
}

// NewDeferredWithCancel is NewDeferred for work that can be stopped. The first Cancel before the result calls cancel,
// which may fire the Deferred with a result of its own. Otherwise the Deferred then fails with ErrCanceled.
func NewDeferredWithCancel[T any](cancel func()) (d *Deferred[T], fire func(T, error)) {
	own := &ownDeferred[T]{canceller: cancel}
	own.d.chain.source = own
	return &own.d, own.d.fire
}

// Succeed makes a Deferred that has fired with v.
func Succeed[T any](v T) *Deferred[T] { return &Deferred[T]{value: v, chain: chain{fired: true}} }

// Fail makes a Deferred that has fired with err.
func Fail[T any](err error) *Deferred[T] { return &Deferred[T]{chain: chain{err: err, fired: true}} }

// rejected is Fail for a call with bad arguments, whose client reports the error if nobody reads it.
func rejected[T any](c *Client, err error) *Deferred[T] {
	d := &Deferred[T]{chain: chain{owner: c}}
	d.fire(d.value, err)
	return d
}

// AddCallback adds a step for a value.
func (d *Deferred[T]) AddCallback(f func(T) (T, error)) *Deferred[T] {
	d.chain.add(callback{d, onValue, f})
	return d
}

// AddErrback adds a step for an error.
func (d *Deferred[T]) AddErrback(f func(error) (T, error)) *Deferred[T] {
	d.chain.add(callback{d, onError, f})
	return d
}

// AddBoth adds a step for either.
func (d *Deferred[T]) AddBoth(f func(T, error) (T, error)) *Deferred[T] {
	d.chain.add(callback{d, onBoth, f})
	return d
}

// Chain adds a step for a value that is asynchronous itself: the chain goes on
// with the result of the Deferred that f returns. Cancelling while it is waited
// for cancels that one.
func (d *Deferred[T]) Chain(f func(T) *Deferred[T]) *Deferred[T] {
	d.chain.add(callback{d, onValueAsync, f})
	return d
}

// ChainErrback is Chain for an error, such as a retry or a read of another record.
func (d *Deferred[T]) ChainErrback(f func(error) *Deferred[T]) *Deferred[T] {
	d.chain.add(callback{d, onErrorAsync, f})
	return d
}

// AddTimeout cancels the Deferred unless the steps that were added so far have finished within timeout. Errbacks
// among them see ErrCanceled. If they pass it on, later steps and Wait see ErrTimeout, of which IsUnknownOutcome is
// true if the chain may have written. A callback that is running is not interrupted.
//
// It cancels once, so it does not bound a call that a ChainErrback makes in answer to that cancellation. To bound a
// call together with its fallback, give both one context with a deadline.
func (d *Deferred[T]) AddTimeout(timeout time.Duration) *Deferred[T] {
	t := startTimeout(&d.chain, timeout)
	return d.AddBoth(func(v T, err error) (T, error) { return v, t.reach(err) })
}

// observe adds a step that hands the result on to another Deferred, and leaves it as it is. f returns what the resolve
// of that Deferred has returned.
func (d *Deferred[T]) observe(f func(T, error) *chain) { d.chain.add(callback{d, observer, f}) }

// fire sets the result; the first one counts.
func (d *Deferred[T]) fire(v T, err error) { d.resolve(v, err).run() }

// resolve is fire, but returns the chain instead of running callbacks on this goroutine. It returns nil if there is
// nothing to run.
func (d *Deferred[T]) resolve(v T, err error) (ready *chain) {
	first := d.chain.lockIfUnfired()
	if !first {
		return nil
	}
	d.value = v
	return d.chain.fireAndUnlock(err)
}

// resolveWith resolves d with the result of f, which may panic or end its goroutine like any callback.
func (d *Deferred[T]) resolveWith(f func() (T, error)) (ready *chain) {
	var v T
	var err error
	exited := true
	defer func() {
		if exited {
			go d.resolve(v, errGoexit).run()
		}
	}()
	func() {
		defer d.chain.catchPanic(&err)
		v, err = f()
	}()
	exited = false
	return d.resolve(v, err)
}

// invoke implements invoker.
func (d *Deferred[T]) invoke(c callback) (*chain, callback) {
	v, err := d.value, d.chain.err
	switch c.kind {
	case observer:
		return c.target.(func(T, error) *chain)(v, err), callback{}
	case resumeOuter:
		outer := c.target.(*Deferred[T])
		outer.value = v
		outer.chain.resume(&d.chain)
		return &outer.chain, callback{}
	}
	var zero T
	d.value, d.chain.err = zero, errGoexit // in case the callback does not return
	switch c.kind {
	case onValue:
		d.value, d.chain.err = c.target.(func(T) (T, error))(v)
	case onError:
		d.value, d.chain.err = c.target.(func(error) (T, error))(err)
	case onBoth:
		d.value, d.chain.err = c.target.(func(T, error) (T, error))(v, err)
	case onValueAsync:
		return d.await(c.target.(func(T) *Deferred[T])(v))
	case onErrorAsync:
		return d.await(c.target.(func(error) *Deferred[T])(err))
	}
	if !IsRetryable(err) || !errors.Is(d.chain.err, err) {
		d.chain.err = d.chain.errorOfCallback(d.chain.err)
	}
	return nil, callback{}
}

// await returns the results of invoke for a callback that has returned inner.
func (d *Deferred[T]) await(inner *Deferred[T]) (*chain, callback) {
	if inner == nil {
		d.chain.err = errNoDeferred
		return nil, callback{}
	}
	return &inner.chain, callback{inner, resumeOuter, d}
}

// Done is closed when the result is there and the callbacks added so far have
// run.
func (d *Deferred[T]) Done() <-chan struct{} { return d.chain.whenSettled() }

// Result gives the result, or ErrPending if it is not there or callbacks are
// still running.
func (d *Deferred[T]) Result() (T, error) {
	settled := d.chain.lockIfSettled()
	if !settled {
		var zero T
		return zero, ErrPending
	}
	v := d.value
	return v, d.chain.unlock()
}

// Wait blocks until the result is there and the callbacks added so far have run.
// A callback must not Wait for something that needs a callback worker to become true.
//
// If only ctx ends, Wait returns the context's error and the call goes on; use Cancel
// to give it up. If the call's own context has ended too, Wait returns the call's
// result, whose error tells whether a write may have taken effect. It then gives
// callbacks 50 ms at most, and after that returns such an error without them.
func (d *Deferred[T]) Wait(ctx context.Context) (T, error) {
	settled := d.chain.lockWhenSettled(ctx)
	if !settled {
		if err := d.chain.lockOrExplain(ctx); err != nil {
			var zero T
			return zero, err
		}
	}
	v := d.value
	return v, d.chain.unlock()
}

// Cancel gives up; see the description of the type. It does nothing once the
// Deferred has fired, except to a chained one that is being waited for or is about to be.
func (d *Deferred[T]) Cancel() { d.chain.cancel(nil) }

// waitOrCancel waits for d and cancels it if ctx ends first. It then waits again instead of
// returning ctx.Err(), because the call may have succeeded in the meantime and only its own error
// tells whether a write may have taken effect.
func waitOrCancel[T any](ctx context.Context, d *Deferred[T]) (T, error) {
	settled := d.chain.lockWhenSettled(ctx)
	if !settled {
		d.chain.cancel(ctx.Err())
		return d.Wait(context.Background())
	}
	v := d.value
	return v, d.chain.unlock()
}
