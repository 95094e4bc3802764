package client

import (
	"context"
	"errors"
	"fmt"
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
// Only the first call of fire counts.
func NewDeferred[T any]() (d *Deferred[T], fire func(T, error)) {
	d = &Deferred[T]{}
	return d, func(v T, err error) { d.fire(v, err) }
}

// Succeed makes a Deferred that has fired with v.
func Succeed[T any](v T) *Deferred[T] { return &Deferred[T]{value: v, chain: chain{fired: true}} }

// Fail makes a Deferred that has fired with err.
func Fail[T any](err error) *Deferred[T] { return &Deferred[T]{chain: chain{err: err, fired: true}} }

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

// fire sets the result; the first one counts.
func (d *Deferred[T]) fire(v T, err error) {
	first := d.chain.lockIfUnfired()
	if first {
		d.value = v
		d.chain.fireAndUnlock(err)
	}
}

// invoke implements invoker.
func (d *Deferred[T]) invoke(c callback) (*chain, callback) {
	var zero T
	v, err := d.value, d.chain.err
	d.value = zero // in case the callback panics
	switch c.kind {
	case onValue:
		d.value, d.chain.err = c.target.(func(T) (T, error))(v)
	case onError:
		d.value, d.chain.err = c.target.(func(error) (T, error))(err)
	case onBoth:
		d.value, d.chain.err = c.target.(func(T, error) (T, error))(v, err)
	case onValueAsync:
		inner := c.target.(func(T) *Deferred[T])(v)
		if inner != nil {
			return &inner.chain, callback{inner, resumeOuter, d}
		}
		d.chain.err = errNoDeferred
	case resumeOuter:
		outer := c.target.(*Deferred[T])
		d.value, outer.value = v, v
		outer.chain.resume(err)
	}
	return nil, callback{}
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
// When ctx ends first it returns the context's error and the call goes on; use
// Cancel to give it up. A callback must not Wait for something that needs a
// callback worker to become true.
func (d *Deferred[T]) Wait(ctx context.Context) (T, error) {
	settled := d.chain.lockWhenSettled(ctx)
	if !settled {
		var zero T
		return zero, ctx.Err()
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
	v, err := d.Wait(ctx)
	if err != nil && err == ctx.Err() {
		d.chain.cancel(err)
		return d.Wait(context.Background())
	}
	return v, err
}
