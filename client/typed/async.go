package typed

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/compound"
)

// GetAsync is the asynchronous version of Get.
func (t *Table[V]) GetAsync(ctx context.Context, hashKey, sortKey string) *client.Deferred[V] {
	get := t.raw.GetAsync(ctx, []byte(hashKey), []byte(sortKey))
	return client.Then(get, func(data []byte) (V, error) { return t.decode(hashKey, sortKey, data) })
}

// BatchGetAsync is the asynchronous version of BatchGet.
func (t *Table[V]) BatchGetAsync(ctx context.Context, keys []Key) *client.Deferred[map[Key]V] {
	keys = slices.Clone(keys)
	get := t.raw.BatchGetAsync(ctx, rawKeys(keys))
	return client.Then(get, func(results []client.GetResult) (map[Key]V, error) { return t.decodeFound(keys, results) })
}

// SetAsync is the asynchronous version of Set.
func (t *Table[V]) SetAsync(ctx context.Context, hashKey, sortKey string, value V) *client.Deferred[struct{}] {
	return t.SetTTLAsync(ctx, hashKey, sortKey, value, 0)
}

// SetTTLAsync is the asynchronous version of SetTTL.
func (t *Table[V]) SetTTLAsync(
	ctx context.Context, hashKey, sortKey string, value V, ttl time.Duration,
) *client.Deferred[struct{}] {
	data, err := t.encode(hashKey, sortKey, value)
	if err != nil {
		return rejected[struct{}](ctx, t.raw, err)
	}
	return t.raw.SetTTLAsync(ctx, []byte(hashKey), []byte(sortKey), data, ttl)
}

// DelAsync is the asynchronous version of Del.
func (t *Table[V]) DelAsync(ctx context.Context, hashKey, sortKey string) *client.Deferred[struct{}] {
	return t.raw.DelAsync(ctx, []byte(hashKey), []byte(sortKey))
}

// IncrAsync is the asynchronous version of Incr.
func (t *Table[V]) IncrAsync(ctx context.Context, hashKey, sortKey string, by int64) *client.Deferred[int64] {
	return t.raw.IncrAsync(ctx, []byte(hashKey), []byte(sortKey), by)
}

// IncrTTLAsync is the asynchronous version of IncrTTL.
func (t *Table[V]) IncrTTLAsync(
	ctx context.Context, hashKey, sortKey string, by int64, ttl time.Duration,
) *client.Deferred[int64] {
	return t.raw.IncrTTLAsync(ctx, []byte(hashKey), []byte(sortKey), by, ttl)
}

// UpdateAsync is the asynchronous version of Update. The change callback runs on its own goroutine.
func (t *Table[V]) UpdateAsync(
	ctx context.Context, hashKey, sortKey string, change func(old V, found bool) (V, error),
) *client.Deferred[V] {
	return client.AsyncOn(compound.Write{Context: ctx}, t.raw.Client(), func(ctx context.Context) (V, error) {
		return t.Update(ctx, hashKey, sortKey, change)
	})
}

// UpdateFieldsAsync is the asynchronous version of UpdateFields.
func (t *Table[V]) UpdateFieldsAsync(
	ctx context.Context, hashKey, sortKey string, u client.Update,
) *client.Deferred[V] {
	update := t.raw.UpdateAsync(ctx, []byte(hashKey), []byte(sortKey), t.rawUpdate(u))
	return client.Then(update, func(r client.Versioned) (V, error) { return t.decodeUpdated(hashKey, sortKey, r) })
}

// TransactAsync is the asynchronous version of Transact. f runs on its own goroutine.
func (t *Table[V]) TransactAsync(ctx context.Context, f func(tx Tx[V]) error) *client.Deferred[struct{}] {
	return t.raw.TransactAsync(ctx, func(tx *client.Tx) error { return f(t.In(tx)) })
}

// FindAsync is the asynchronous version of Find.
func (t *Table[V]) FindAsync(ctx context.Context, q Query) *client.Deferred[Page[V]] {
	return t.QueryAsync(ctx, q.untyped())
}

// QueryAsync is the asynchronous version of Query.
func (t *Table[V]) QueryAsync(ctx context.Context, q client.Query) *client.Deferred[Page[V]] {
	q.Args = argsFor[V](q.Args)
	query := t.raw.QueryAsync(ctx, q)
	return client.Then(query, func(raw client.QueryPage) (Page[V], error) { return t.pageOf(raw, q.NoValue) })
}

// CountAsync is the asynchronous version of Count.
func (t *Table[V]) CountAsync(ctx context.Context, q Query) *client.Deferred[int64] {
	return t.raw.QueryCountAsync(ctx, t.rawQuery(q))
}

// ExplainAsync is the asynchronous version of Explain.
func (t *Table[V]) ExplainAsync(ctx context.Context, q Query) *client.Deferred[client.Explanation] {
	return t.raw.ExplainAsync(ctx, t.rawQuery(q))
}

// DeleteWhereAsync is the asynchronous version of DeleteWhere.
func (t *Table[V]) DeleteWhereAsync(
	ctx context.Context, q Query, o client.BulkOptions,
) *client.Deferred[client.BulkResult] {
	return t.raw.DeleteWhereAsync(ctx, t.rawQuery(q), o)
}

// UpdateWhereAsync is the asynchronous version of UpdateWhere.
func (t *Table[V]) UpdateWhereAsync(
	ctx context.Context, q Query, u client.Update, o client.BulkOptions,
) *client.Deferred[client.BulkResult] {
	u.Args = argsFor[V](u.Args)
	return t.raw.UpdateWhereAsync(ctx, t.rawQuery(q), u, o)
}

// AggregateAsync is the asynchronous version of Aggregate.
func AggregateAsync[R, V any](ctx context.Context, t *Table[V], q Query) *client.Deferred[[]R] {
	a, err := newAggregation[R](t.raw.Name(), t.rawQuery(q))
	if err != nil {
		return rejected[[]R](ctx, t.raw, err)
	}
	return client.Then(t.raw.AggregateAsync(ctx, a.query), a.decode)
}

// rejected returns a failed Deferred for a call with invalid arguments. If the program never reads the result,
// the table's client reports the error as unhandled. A Deferred from client.Fail would not be reported.
func rejected[T any](ctx context.Context, t *client.Table, err error) *client.Deferred[T] {
	return client.AsyncOn(ctx, t.Client(), func(context.Context) (zero T, _ error) { return zero, err })
}
