package client

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/compound"
)

// AsyncOn runs f on a goroutine of its own, and gives its result as a Deferred. It is the asynchronous form of
// any function that takes a context, such as one that makes several calls. Cancel ends the context of f.
// Like a call, it first waits until c has room, and from then on c.Drain waits for it. If c is closed, f still
// runs, and its calls fail with ErrClosed.
//
// The calls that f makes with its context count as the steps of a chain do: an error takes account of their writes,
// and of the changes that they make through package admin.
//
// The context of f ends when f returns, which cancels its unfinished reads and the later steps of its chains. Writes
// that f has already issued complete if it returns no error, and are cancelled otherwise. Work that must continue in
// either case needs context.WithoutCancel.
//
// A Wait whose context has ended can return while f still runs. So let f itself close what it uses, such as a Bins.
func AsyncOn[T any](ctx context.Context, c *Client, f func(context.Context) (T, error)) *Deferred[T] {
	if c == nil {
		return Fail[T](invalid("async", "", "the client is nil"))
	}
	if write, ok := ctx.(compound.Write); ok {
		return admitted[T](write.Context, c).start(write.Context, true, mayLinger(f))
	}
	return admitted[T](ctx, c).startForeign(ctx, f)
}

// Async is AsyncOn for a function that belongs to no client until it makes its first call. A Drain that comes sooner
// does not wait for it, so prefer AsyncOn.
func Async[T any](ctx context.Context, f func(context.Context) (T, error)) *Deferred[T] {
	return new(spawned[T]).startForeign(ctx, f)
}

// mayLinger wraps a spawned function that runs code of the application, and so may outlive its context. A cancelled
// context does not tell when it has ended, which callbackGrace needs.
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

// spawned is a function on a goroutine of its own, with its Deferred and its context in one allocation.
type spawned[T any] struct {
	d    Deferred[T]
	task task
}

// startForeign starts a function of the application.
func (s *spawned[T]) startForeign(ctx context.Context, f func(context.Context) (T, error)) *Deferred[T] {
	s.d.chain.foreign, s.d.chain.hasEffects = true, true
	return s.start(ctx, false, mayLinger(f))
}

func (s *spawned[T]) start(ctx context.Context, write bool, f func(context.Context) (T, error)) *Deferred[T] {
	ch := &s.d.chain
	end := s.task.start(ctx, ch, write)
	ch.arrived = time.Now() // the result is due no earlier, even if the deadline has passed
	go func() {
		s.d.resolveWith(func() (T, error) {
			v, err := s.run(f, end)
			if ch.foreign { // the context has ended, so no chain that f has left running can start a write now
				err = ch.errorOfWhole(err)
			}
			return v, err
		}).run()
	}()
	return &s.d
}

// run calls f, and ends its task even after a panic.
func (s *spawned[T]) run(f func(context.Context) (T, error), end func(cause error)) (T, error) {
	var cause error
	defer func() { end(cause) }()
	if s.task.slot.Load() != nil {
		defer s.task.releaseSlots()
		stopTimer := afterFunc(longestStart, s.task.releaseSlots)
		defer stopTimer()
	}
	v, err := f(&s.task)
	if err == nil && s.d.chain.foreign {
		cause = errReturned
	}
	return v, err
}

// inBackground is AsyncOn for a read that takes several calls.
func inBackground[T any](ctx context.Context, t *Table, f func(context.Context) (T, error)) *Deferred[T] {
	return admitted[T](ctx, t.c).start(ctx, false, f)
}

// writeInBackground is inBackground for a write.
func writeInBackground[T any](ctx context.Context, t *Table, f func(context.Context) (T, error)) *Deferred[T] {
	return admitted[T](ctx, t.c).start(ctx, true, f)
}

// admitted returns a function's Deferred once the client has room for it.
func admitted[T any](ctx context.Context, c *Client) *spawned[T] {
	s := new(spawned[T])
	s.d.chain.exec = c.exec
	s.d.chain.join(c)
	s.task.admit(ctx, c)
	return s
}

// ExpireAsync is Expire without waiting.
func (t *Table) ExpireAsync(ctx context.Context, hashKey, sortKey []byte, ttl time.Duration) *Deferred[struct{}] {
	hashKey, sortKey = clone(hashKey), clone(sortKey)
	return writeInBackground(ctx, t, func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Expire(ctx, hashKey, sortKey, ttl)
	})
}

// WipeAsync is Wipe without waiting.
func (t *Table) WipeAsync(ctx context.Context, w Wipe) *Deferred[struct{}] {
	w.SortKey, w.Prefix, w.Spare = slices.Clone(w.SortKey), slices.Clone(w.Prefix), slices.Clone(w.Spare)
	return writeInBackground(ctx, t, func(ctx context.Context) (nothing, error) {
		return nothing{}, t.Wipe(ctx, w)
	})
}

// GetAsync is Get without waiting.
func (o *Ordered) GetAsync(ctx context.Context, k string) *Deferred[OrderedRecord] {
	return o.GetWithAsync(ctx, k, k)
}

// GetWithAsync is GetWith without waiting.
func (o *Ordered) GetWithAsync(ctx context.Context, k, partitionKey string) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.GetWith(ctx, k, partitionKey) })
}

// NearestAsync is Nearest without waiting.
func (o *Ordered) NearestAsync(ctx context.Context, k string, by Comparison) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.Nearest(ctx, k, by) })
}

// LastAsync is Last without waiting.
func (o *Ordered) LastAsync(ctx context.Context, below string) *Deferred[OrderedRecord] {
	return inBackground(ctx, o.t, func(ctx context.Context) (OrderedRecord, error) { return o.Last(ctx, below) })
}

// PutAsync is Put without waiting.
func (o *Ordered) PutAsync(ctx context.Context, k string, value []byte, options ...WriteOption) *Deferred[int64] {
	value, options = slices.Clone(value), slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (int64, error) {
		return o.Put(ctx, k, value, options...)
	})
}

// AppendAsync is Append without waiting. Concurrent calls draw their keys in any order.
func (o *Ordered) AppendAsync(ctx context.Context, prefix string, value []byte, deltas []uint64, options ...WriteOption) *Deferred[string] {
	value, deltas, options = slices.Clone(value), slices.Clone(deltas), slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (string, error) {
		return o.Append(ctx, prefix, value, deltas, options...)
	})
}

// DeleteAsync is Delete without waiting.
func (o *Ordered) DeleteAsync(ctx context.Context, k string, options ...WriteOption) *Deferred[struct{}] {
	options = slices.Clone(options)
	return writeInBackground(ctx, o.t, func(ctx context.Context) (nothing, error) {
		return nothing{}, o.Delete(ctx, k, options...)
	})
}

// DeleteRangeAsync is DeleteRange without waiting.
func (o *Ordered) DeleteRangeAsync(ctx context.Context, from, to string) *Deferred[struct{}] {
	return writeInBackground(ctx, o.t, func(ctx context.Context) (nothing, error) {
		return nothing{}, o.DeleteRange(ctx, from, to)
	})
}
