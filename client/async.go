package client

import (
	"context"
	"slices"
	"time"
)

// Async runs f on a goroutine of its own, and gives its result as a Deferred. It is the asynchronous form of
// any function that takes a context, such as one that makes several calls. Cancel ends the context of f.
func Async[T any](ctx context.Context, f func(context.Context) (T, error)) *Deferred[T] {
	return spawn(ctx, nil, f)
}

func spawn[T any](ctx context.Context, exec *executor, f func(context.Context) (T, error)) *Deferred[T] {
	ctx, stop := context.WithCancel(ctx)
	d := &Deferred[T]{chain: chain{exec: exec, source: stopper(stop)}}
	go func() {
		v, err := guard(f, ctx)
		stop()
		d.fire(v, err)
	}()
	return d
}

// inBackground is Async for an operation that takes several calls. Like a single call, it first waits until
// the client has room, which keeps a fast caller from piling up goroutines.
func inBackground[T any](ctx context.Context, t *Table, f func(context.Context) (T, error)) *Deferred[T] {
	if t.c.cfg.overload == Block && t.c.limit.Acquire(ctx, 1) == nil { // if ctx has ended, f reports it
		t.c.limit.Release(1)
	}
	return spawn(ctx, t.c.exec, f)
}

// ExpireAsync is Expire without waiting.
func (t *Table) ExpireAsync(ctx context.Context, hashKey, sortKey []byte, ttl time.Duration) *Deferred[struct{}] {
	hashKey, sortKey = clone(hashKey), clone(sortKey)
	return inBackground(ctx, t, func(ctx context.Context) (nothing, error) { return nothing{}, t.Expire(ctx, hashKey, sortKey, ttl) })
}

// WipeAsync is Wipe without waiting.
func (t *Table) WipeAsync(ctx context.Context, w Wipe) *Deferred[struct{}] {
	w.SortKey, w.Prefix, w.Spare = slices.Clone(w.SortKey), slices.Clone(w.Prefix), slices.Clone(w.Spare)
	return inBackground(ctx, t, func(ctx context.Context) (nothing, error) { return nothing{}, t.Wipe(ctx, w) })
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
	return inBackground(ctx, o.t, func(ctx context.Context) (int64, error) { return o.Put(ctx, k, value, options...) })
}

// AppendAsync is Append without waiting. Concurrent calls draw their keys in any order.
func (o *Ordered) AppendAsync(ctx context.Context, prefix string, value []byte, deltas []uint64, options ...WriteOption) *Deferred[string] {
	value, deltas, options = slices.Clone(value), slices.Clone(deltas), slices.Clone(options)
	return inBackground(ctx, o.t, func(ctx context.Context) (string, error) { return o.Append(ctx, prefix, value, deltas, options...) })
}

// DeleteAsync is Delete without waiting.
func (o *Ordered) DeleteAsync(ctx context.Context, k string, options ...WriteOption) *Deferred[struct{}] {
	options = slices.Clone(options)
	return inBackground(ctx, o.t, func(ctx context.Context) (nothing, error) { return nothing{}, o.Delete(ctx, k, options...) })
}

// DeleteRangeAsync is DeleteRange without waiting.
func (o *Ordered) DeleteRangeAsync(ctx context.Context, from, to string) *Deferred[struct{}] {
	return inBackground(ctx, o.t, func(ctx context.Context) (nothing, error) { return nothing{}, o.DeleteRange(ctx, from, to) })
}
