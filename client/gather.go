package client

import (
	"errors"
	"sync/atomic"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// Then adds a step of another type: the new Deferred fires with what f makes of
// the value of d, or with the error of d. The result of d itself stays as it is.
// Cancelling the new one cancels d.
func Then[T, U any](d *Deferred[T], f func(T) (U, error)) *Deferred[U] {
	u := &Deferred[U]{chain: chain{exec: d.chain.exec, source: &d.chain}}
	convert(d, u, f)
	return u
}

// convert fires u with what f makes of the value of d.
func convert[T, U any](d *Deferred[T], u *Deferred[U], f func(T) (U, error)) {
	d.observe(func(v T, err error) *chain {
		u.chain.inherit(&d.chain)
		if err != nil {
			var zero U
			return u.resolve(zero, u.chain.errorOfWhole(err))
		}
		return u.resolveWith(func() (U, error) {
			out, err := f(v)
			return out, u.chain.errorOfCallback(err)
		})
	})
}

// ThenAsync is Then for a step that is asynchronous itself.
func ThenAsync[T, U any](d *Deferred[T], f func(T) *Deferred[U]) *Deferred[U] {
	// f runs in the chain of d, before later callbacks can modify the value. Only the waiting for
	// its result, and with it the passing on of a Cancel, is left to the new chain.
	var inner *Deferred[U]
	u := &Deferred[U]{chain: chain{exec: d.chain.exec, source: &d.chain}}
	convert(d, u, func(v T) (zero U, _ error) {
		u.chain.mu.Lock()
		u.chain.starting = true
		u.chain.mu.Unlock()
		inner = f(v)
		return zero, nil
	})
	return u.Chain(func(U) *Deferred[U] { return inner })
}

// Outcome is one result of a Gather.
type Outcome[T any] struct {
	Value T
	Err   error
}

// Gather fires when every one has fired, with all outcomes in the order given,
// and never with an error of its own. Cancelling it cancels them all.
func Gather[T any](ds ...*Deferred[T]) *Deferred[[]Outcome[T]] {
	all, out := new(Deferred[[]Outcome[T]]), make([]Outcome[T], len(ds))
	watch(&gathering{chain: &all.chain}, ds, func(i int, v T, err error) *chain {
		out[i] = Outcome[T]{v, err}
		return nil
	}, func() *chain { return all.resolve(out, nil) })
	return all
}

// GatherValues fires with all values in the order given, or with the first error. As in a chain, the error takes
// account of the writes of all members.
//
// A definite error, such as ErrNotFound, fires immediately and leaves the other members running; cancel them if they
// are not wanted. After a timeout, a cancellation or another temporary error, GatherValues waits for the other members
// to end, so that the error is retryable if none of them wrote. Cancel and AddTimeout end that wait within 50 ms.
func GatherValues[T any](ds ...*Deferred[T]) *Deferred[[]T] {
	all, out := new(Deferred[[]T]), make([]T, len(ds))
	failure := new(firstFailure)
	g := &gathering{chain: &all.chain, onCancel: failure.limitWait}
	failure.deliver = func(err error) *chain {
		g.leaveMembersRunning()
		return all.resolve(nil, all.chain.errorOfWhole(err))
	}
	watch(g, ds, func(i int, v T, err error) *chain {
		if err != nil {
			return failure.add(err)
		}
		out[i] = v
		return nil
	}, func() *chain {
		if err := failure.final(); err != nil {
			return all.resolve(nil, all.chain.errorOfWhole(err))
		}
		return all.resolve(out, nil)
	})
	return all
}

// GatherFirst fires with the first value, or, when every one has failed, with
// all errors joined. The others are left running.
func GatherFirst[T any](ds ...*Deferred[T]) *Deferred[T] {
	if len(ds) == 0 {
		return Fail[T](errors.New("nothing to gather"))
	}
	var zero T
	first, errs := new(Deferred[T]), make([]error, len(ds))
	g := &gathering{chain: &first.chain}
	var succeeded atomic.Bool
	watch(g, ds, func(i int, v T, err error) *chain {
		errs[i] = err
		if err != nil || succeeded.Swap(true) {
			return nil
		}
		g.leaveMembersRunning()
		return first.resolve(v, nil)
	}, func() *chain {
		return first.resolve(zero, first.chain.errorOfWhole(timeouts.Expose(errors.Join(errs...))))
	})
	return first
}

// watch makes a new chain wait for ds. It calls each with the result of every Deferred, perhaps concurrently, and last
// when all these calls have returned. Both may resolve the chain, and the first result counts.
func watch[T any](g *gathering, ds []*Deferred[T], each func(i int, v T, err error) *chain, last func() *chain) {
	if len(ds) == 0 {
		last()
		return
	}
	chains := make([]*chain, len(ds)) // the caller may reuse its slice
	for i, d := range ds {
		chains[i] = &d.chain
		d.chain.mu.Lock()
		g.chain.hasEffects = g.chain.hasEffects || d.chain.hasEffects
		d.chain.mu.Unlock()
	}
	g.members, g.work = chains, new(gatheredWork)
	g.work.running.Store(int64(len(chains)))
	g.chain.exec, g.chain.source = chains[0].exec, g
	var fired atomic.Int64
	for i, d := range ds {
		d.observe(func(v T, err error) *chain {
			g.collect(&d.chain)
			ready := each(i, v, err)
			if fired.Add(1) == int64(len(chains)) && ready == nil {
				return last()
			}
			return ready
		})
	}
}
