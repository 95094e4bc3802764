package typed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client"
)

// Tx is a typed view of a transaction, for the values of one Table. Views with different value types can
// share one transaction:
//
//	err := t.Transact(ctx, func(tx *client.Tx) error {
//		users.In(tx).Set("user:7", "profile", user)
//		emails.In(tx).Set("email:"+user.Email, "user", "user:7")
//		return nil
//	})
//
// An invalid write, for example of a value that cannot be encoded, aborts the transaction with that error.
type Tx[V any] struct {
	t   *Table[V]
	raw *client.Tx
	err error // set if the transaction belongs to a different table
}

// In returns a typed view of tx for this table. If tx belongs to a different table or client, In aborts it.
func (t *Table[V]) In(tx *client.Tx) Tx[V] {
	view := Tx[V]{t: t, raw: tx}
	if other := tx.Table(); other.Name() != t.raw.Name() || other.Client() != t.raw.Client() {
		view.err = fmt.Errorf(
			"transaction %s: %w: it cannot include %s, which is a different table or belongs to a different client",
			other.Name(), client.ErrInvalidArgument, t.raw.Name())
		tx.Abort(view.err)
	}
	return view
}

// Transact is like client.Table.Transact, for a function that only uses values of this table's type.
func (t *Table[V]) Transact(ctx context.Context, f func(tx Tx[V]) error) error {
	return t.raw.Transact(ctx, func(tx *client.Tx) error { return f(t.In(tx)) })
}

// Get reads a value, taking the transaction's own writes into account. It returns client.ErrNotFound if the
// record does not exist.
func (tx Tx[V]) Get(ctx context.Context, hashKey, sortKey string) (zero V, _ error) {
	r, err := tx.getRecord(ctx, hashKey, sortKey)
	if err != nil {
		return zero, err
	}
	return tx.t.decode(hashKey, sortKey, r.Value)
}

func (tx Tx[V]) getRecord(ctx context.Context, hashKey, sortKey string) (client.Versioned, error) {
	if tx.err != nil {
		return client.Versioned{}, tx.err
	}
	return tx.raw.GetRecord(ctx, []byte(hashKey), []byte(sortKey))
}

// Set writes a value without a TTL. The table's default TTL applies, if it has one.
func (tx Tx[V]) Set(hashKey, sortKey string, value V) { tx.SetTTL(hashKey, sortKey, value, 0) }

// SetTTL writes a value that expires after ttl, rounded up to whole seconds.
func (tx Tx[V]) SetTTL(hashKey, sortKey string, value V, ttl time.Duration) {
	data, err := tx.t.encode(hashKey, sortKey, value)
	tx.raw.Abort(err)
	tx.raw.SetTTL([]byte(hashKey), []byte(sortKey), data, ttl)
}

// Del deletes a record. It is not an error if the record does not exist.
func (tx Tx[V]) Del(hashKey, sortKey string) { tx.raw.Del([]byte(hashKey), []byte(sortKey)) }

// Update is like Table.Update, but runs as part of the transaction. The record keeps its expiry time.
func (tx Tx[V]) Update(ctx context.Context, hashKey, sortKey string, change func(old V, found bool) (V, error)) (zero V, _ error) {
	old, err := tx.getRecord(ctx, hashKey, sortKey)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return zero, err
	}
	changed := false
	value, data, err := tx.t.change(hashKey, sortKey, old.Value, err == nil, func(v V, found bool) (V, error) {
		v, err := change(v, found)
		changed = err == nil
		return v, err
	})
	if err != nil {
		if changed { // the write is invalid
			tx.raw.Abort(err)
		}
		return zero, err
	}
	tx.raw.SetUntil([]byte(hashKey), []byte(sortKey), data, old.Expires)
	return value, nil
}

// Raw returns the underlying transaction, for use with Table.In or a Unique.
func (tx Tx[V]) Raw() *client.Tx { return tx.raw }

// If makes the transaction fail with client.ErrConditionFailed unless the record, as it was before the
// transaction, matches a filter.
func (tx Tx[V]) If(hashKey, sortKey, filter string, args ...any) {
	tx.raw.If([]byte(hashKey), client.Matches([]byte(sortKey), filter, argsFor[V](args)...))
}

// Create is like Set, but requires that the record does not exist; see client.Tx.Create.
func (tx Tx[V]) Create(hashKey, sortKey string, value V) {
	data, err := tx.t.encode(hashKey, sortKey, value)
	tx.raw.Abort(err)
	tx.raw.Create([]byte(hashKey), []byte(sortKey), data)
}

// Incr increments a record that holds a decimal integer; see client.Tx.Incr.
func (tx Tx[V]) Incr(hashKey, sortKey string, by int64) {
	tx.raw.Incr([]byte(hashKey), []byte(sortKey), by)
}

// UpdateFields changes fields of a JSON value. The record must exist; see client.Tx.Update.
func (tx Tx[V]) UpdateFields(hashKey, sortKey, actions string, args ...any) {
	tx.raw.Update([]byte(hashKey), []byte(sortKey), actions, argsFor[V](args)...)
}

// UpsertFields is like UpdateFields, but treats a missing record as {}.
func (tx Tx[V]) UpsertFields(hashKey, sortKey, actions string, args ...any) {
	tx.raw.Upsert([]byte(hashKey), []byte(sortKey), actions, argsFor[V](args)...)
}
