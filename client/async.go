package client

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/compound"
)

// AsyncOn runs f on a new goroutine and returns its result as a Deferred. Use it to make any function that
// takes a context asynchronous, such as a function that makes several calls. Cancelling the Deferred cancels
// the context of f. Like any other call, AsyncOn first blocks while c has its maximum number of calls in
// flight. From then on, c.Drain waits for f. If c is closed, f still runs, but its calls fail with ErrClosed.
//
// Calls that f makes with its context are treated like the steps of a callback chain: the Deferred's error
// reflects whether they wrote anything, including changes made through package admin.
//
// The context of f is cancelled when f returns, which cancels its unfinished reads and the remaining steps of
// its callback chains. Writes that f has already issued run to completion if f returns no error. Otherwise they are
// cancelled, which withdraws only those that have not been sent, so wait for a write before you retry f. Use
// context.WithoutCancel for work that must continue in either case.
//
// If the context passed to Wait is done, Wait can return while f is still running. f should therefore close
// its own resources, such as a Bins.
func AsyncOn[T any](ctx context.Context, c *Client, f func(context.Context) (T, error)) *Deferred[T] {
	if c == nil {
		return Fail[T](invalid("async", "", "the client is nil"))
	}
	if write, ok := ctx.(compound.Write); ok {
		return admitted[T](write.Context, c).start(write.Context, true, mayLinger(f))
	}
	return admitted[T](ctx, c).startForeign(ctx, f)
}

// Async is like AsyncOn, but f is not associated with a client until it makes its first call. A Drain that
// starts before that call does not wait for f, so prefer AsyncOn.
func Async[T any](ctx context.Context, f func(context.Context) (T, error)) *Deferred[T] {
	return new(spawned[T]).startForeign(ctx, f)
}

// mayLinger wraps a spawned function that runs application code, and may therefore keep running after its
// context is cancelled. The wrapper records when the context was cancelled, because callbackGrace is measured
// from that time and a context does not provide it.
func mayLinger[T any](f func(context.Context) (T, error)) func(context.Context) (T, error) {
	return func(ctx context.Context) (T, error) {
		stop := context.AfterFunc(ctx, taskOf(ctx).chain.noteInterruption)
		defer stop()
		return f(ctx)
	}
}

func (ch *chain) noteInterruption() {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.interrupted, ch.arrived = true, time.Now()
}

// spawned holds the Deferred and the context of a function that runs on its own goroutine. They share a
// struct to save an allocation.
type spawned[T any] struct {
	d    Deferred[T]
	task task
}

// startForeign starts a function that the application supplied.
func (s *spawned[T]) startForeign(ctx context.Context, f func(context.Context) (T, error)) *Deferred[T] {
	s.d.chain.foreign, s.d.chain.hasEffects = true, true
	return s.start(ctx, false, mayLinger(f))
}

func (s *spawned[T]) start(ctx context.Context, write bool, f func(context.Context) (T, error)) *Deferred[T] {
	ch := &s.d.chain
	end := s.task.start(ctx, ch, write)
	ch.arrived = time.Now() // the result cannot be overdue before now, even if the deadline has passed
	go func() {
		s.d.resolveWith(func() (T, error) {
			v, err := s.run(f, end)
			if ch.foreign { // the context is cancelled, so no chain that f left running can start another write
				err = ch.errorOfWhole(err)
			}
			return v, err
		}).run()
	}()
	return &s.d
}

// run calls f, and ends its task even if f panics.
func (s *spawned[T]) run(f func(context.Context) (T, error), end func(cause error)) (T, error) {
	var cause error
	defer func() { end(cause) }()
	if s.d.chain.foreign {
		s.task.postponeSlot()
	}
	if s.task.slot.Load() != nil {
		defer s.task.releaseSlots()
		stopTimer := afterFunc(maxSlotHold, s.task.releaseSlots)
		defer stopTimer()
	}
	v, err := f(&s.task)
	if err == nil && s.d.chain.foreign {
		cause = errReturned
	}
	return v, err
}

// inBackground is like AsyncOn, for an internal read operation that consists of several calls.
func inBackground[T any](ctx context.Context, t *Table, f func(context.Context) (T, error)) *Deferred[T] {
	return admitted[T](ctx, t.c).start(ctx, false, f)
}

// writeInBackground is like inBackground, for an operation that writes.
func writeInBackground[T any](ctx context.Context, t *Table, f func(context.Context) (T, error)) *Deferred[T] {
	return admitted[T](ctx, t.c).start(ctx, true, f)
}

// admitted waits until the client can accept another call. It then returns the state for a new asynchronous
// function, which has not been started yet.
func admitted[T any](ctx context.Context, c *Client) *spawned[T] {
	s := new(spawned[T])
	s.d.chain.exec = c.exec
	s.d.chain.join(c)
	s.task.admit(ctx, c)
	return s
}

// ExpireAsync is the asynchronous version of Expire.
func (t *Table) ExpireAsync(ctx context.Context, hashKey, sortKey []byte, ttl time.Duration) *Deferred[struct{}] {
	hashKey, sortKey = clone(hashKey), clone(sortKey)
	return writeInBackground(ctx, t, func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Expire(ctx, hashKey, sortKey, ttl)
	})
}

// WipeAsync is the asynchronous version of Wipe.
func (t *Table) WipeAsync(ctx context.Context, w Wipe) *Deferred[struct{}] {
	w.SortKey, w.Prefix, w.Spare = slices.Clone(w.SortKey), slices.Clone(w.Prefix), slices.Clone(w.Spare)
	return writeInBackground(ctx, t, func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Wipe(ctx, w)
	})
}

// GetAsync is the asynchronous version of Get.
func (o *Ordered) GetAsync(ctx context.Context, k string) *Deferred[OrderedRecord] {
	return o.GetWithAsync(ctx, k, k)
}

// GetWithAsync is the asynchronous version of GetWith.
func (o *Ordered) GetWithAsync(ctx context.Context, k, partitionKey string) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.GetWith(ctx, k, partitionKey) })
}

// NearestAsync is the asynchronous version of Nearest.
func (o *Ordered) NearestAsync(ctx context.Context, k string, by Comparison) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.Nearest(ctx, k, by) })
}

// LastAsync is the asynchronous version of Last.
func (o *Ordered) LastAsync(ctx context.Context, below string) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.Last(ctx, below) })
}

// PutAsync is the asynchronous version of Put.
func (o *Ordered) PutAsync(ctx context.Context, k string, value []byte, options ...WriteOption) *Deferred[int64] {
	value, options = slices.Clone(value), slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (int64, error) {
		return o.Put(ctx, k, value, options...)
	})
}

// AppendAsync is the asynchronous version of Append. Concurrent calls may be assigned their keys in any
// order.
func (o *Ordered) AppendAsync(ctx context.Context, prefix string, value []byte, deltas []uint64, options ...WriteOption) *Deferred[string] {
	value, deltas, options = slices.Clone(value), slices.Clone(deltas), slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (string, error) {
		return o.Append(ctx, prefix, value, deltas, options...)
	})
}

// DeleteAsync is the asynchronous version of Delete.
func (o *Ordered) DeleteAsync(ctx context.Context, k string, options ...WriteOption) *Deferred[struct{}] {
	options = slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (nothing, error) {
		return nothing{}, o.Delete(ctx, k, options...)
	})
}

// DeleteRangeAsync is the asynchronous version of DeleteRange.
func (o *Ordered) DeleteRangeAsync(ctx context.Context, from, to string) *Deferred[struct{}] {
	return writeInBackground(ctx, o.t, func(ctx context.Context) (nothing, error) {
		return nothing{}, o.DeleteRange(ctx, from, to)
	})
}
