package client

import (
	"errors"
	"sync/atomic"
)

// Then adds a step of another type: the new Deferred fires with what f makes of
// the value of d, or with the error of d. The result of d itself stays as it is.
// Cancelling the new one cancels d.
func Then[T, U any](d *Deferred[T], f func(T) (U, error)) *Deferred[U] {
	u := &Deferred[U]{chain: chain{exec: d.chain.exec, source: &d.chain}}
	d.AddBoth(func(v T, err error) (T, error) {
		var out U
		outErr := err
		if err == nil {
			out, outErr = guard(f, v)
		}
		u.fire(out, outErr)
		return v, err
	})
	return u
}

// ThenAsync is Then for a step that is asynchronous itself.
func ThenAsync[T, U any](d *Deferred[T], f func(T) *Deferred[U]) *Deferred[U] {
	// f runs in the chain of d, before later callbacks can modify the value. Only the waiting for
	// its result, and with it the passing on of a Cancel, is left to the new chain.
	var inner *Deferred[U]
	started := Then(d, func(v T) (zero U, _ error) {
		inner = f(v)
		return zero, nil
	})
	return started.Chain(func(U) *Deferred[U] { return inner })
}

// guard calls f and turns a panic into a *PanicError, as for any callback.
func guard[T, U any](f func(T) (U, error), v T) (out U, err error) {
	defer catchPanic(&err)
	return f(v)
}

// Outcome is one result of a Gather.
type Outcome[T any] struct {
	Value T
	Err   error
}

// Gather fires when every one has fired, with all outcomes in the order given,
// and never with an error of its own. Cancelling it cancels them all.
func Gather[T any](ds ...*Deferred[T]) *Deferred[[]Outcome[T]] {
	all, out := gathered[T, []Outcome[T]](ds), make([]Outcome[T], len(ds))
	watch(ds, func(i int, v T, err error) { out[i] = Outcome[T]{v, err} }, func() { all.fire(out, nil) })
	return all
}

// GatherValues fires with all values in the order given, or with the first error
// as soon as one fails. The others are left running; cancel them
// if they are not wanted.
func GatherValues[T any](ds ...*Deferred[T]) *Deferred[[]T] {
	all, out := gathered[T, []T](ds), make([]T, len(ds))
	watch(ds, func(i int, v T, err error) {
		if out[i] = v; err != nil {
			all.fire(nil, err)
		}
	}, func() { all.fire(out, nil) })
	return all
}

// GatherFirst fires with the first value, or, when every one has failed, with
// all errors joined. The others are left running.
func GatherFirst[T any](ds ...*Deferred[T]) *Deferred[T] {
	if len(ds) == 0 {
		return Fail[T](errors.New("nothing to gather"))
	}
	var zero T
	first, errs := gathered[T, T](ds), make([]error, len(ds))
	watch(ds, func(i int, v T, err error) {
		if errs[i] = err; err == nil {
			first.fire(v, nil)
		}
	}, func() { first.fire(zero, errors.Join(errs...)) })
	return first
}

// watch calls each with the result of every Deferred, perhaps concurrently, and last when all
// these calls have returned. Since the first fire of a Deferred counts, each can forestall last.
func watch[T any](ds []*Deferred[T], each func(i int, v T, err error), last func()) {
	if len(ds) == 0 {
		last()
	}
	var fired atomic.Int64
	for i, d := range ds {
		d.AddBoth(func(v T, err error) (T, error) {
			each(i, v, err)
			if fired.Add(1) == int64(len(ds)) {
				last()
			}
			return v, err
		})
	}
}

func gathered[T, U any](ds []*Deferred[T]) *Deferred[U] {
	u := &Deferred[U]{chain: chain{source: cancelAll[T](ds)}}
	if len(ds) > 0 {
		u.chain.exec = ds[0].chain.exec
	}
	return u
}

type cancelAll[T any] []*Deferred[T]

func (c cancelAll[T]) cancel(cause error) {
	for _, d := range c {
		d.chain.cancel(cause)
	}
}
