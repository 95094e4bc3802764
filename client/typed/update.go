package typed

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/retry"
)

// Update reads a value, calls change with it, writes the result, and returns the new value. If the record
// does not exist, change receives the zero value and found is false. The record keeps its expiry time. The
// hash key must not be empty.
//
// In a JSON document, only what change has changed is written. Members that V does not have, and the text of unchanged
// values, stay as they are, and an absent member stays absent while its field has the zero value. What V does not keep
// of an array's element stays with that element. If it is not clear which element that is, Update fails with ErrCodec.
//
// If another writer changes the record in the meantime, change is called again with the newer value, so it
// should have no side effects. If change returns an error, nothing is written and Update returns that error
// unchanged. After 100 conflicts, Update fails with client.ErrConflict. change is not called again after a
// write with an unknown outcome; see client.IsUnknownOutcome.
func (t *Table[V]) Update(ctx context.Context, hashKey, sortKey string, change func(old V, found bool) (V, error)) (V, error) {
	var zero V
	backoff := retry.Conflicts()
	for attempt := 1; ; attempt++ {
		pinned := New(t.raw.Pinned(), t.codec) // record versions are only meaningful within one table
		value, written, err := pinned.tryUpdate(ctx, hashKey, sortKey, change)
		replaced := errors.Is(err, client.ErrTableReplaced) && !client.IsUnknownOutcome(err)
		switch {
		case replaced && pinned.raw != t.raw && attempt < retry.MaxConflicts:
		case err != nil:
			return zero, err
		case written:
			return value, nil
		case attempt == retry.MaxConflicts:
			return zero, fmt.Errorf("update %s %q %q: %w: other writers changed the record %d times during the update",
				t.raw.Name(), hashKey, sortKey, client.ErrConflict, attempt)
		}
		backoff.Wait(ctx) // if ctx is done, the next read reports the error
	}
}

func (t *Table[V]) tryUpdate(ctx context.Context, hashKey, sortKey string, change func(V, bool) (V, error)) (value V, written bool, err error) {
	hash, sort := []byte(hashKey), []byte(sortKey)
	old, err := t.raw.GetRecord(client.WithMaxAge(ctx, 0), hash, sort)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return value, false, err
	}
	value, data, err := t.change(hashKey, sortKey, old.Value, err == nil, change)
	if err != nil {
		return value, false, err
	}
	unchanged := client.HasVersion(sort, old.Version)
	r, err := t.raw.Txn(hash).If(unchanged).Then(client.ReplaceMutation(sort, data)).Commit(ctx)
	return value, r.Held, err
}

// UpdateFields is like client.Table.Update for a JSON value, and always returns the new value. Unlike Update,
// it needs only one round trip, and never conflicts. If it fails with ErrCodec, the update has still been applied. It
// returns the zero value if no record is left, because the update has set $expires to a past time.
func (t *Table[V]) UpdateFields(ctx context.Context, hashKey, sortKey string, u client.Update) (zero V, _ error) {
	r, err := t.raw.Update(ctx, []byte(hashKey), []byte(sortKey), t.rawUpdate(u))
	if err != nil {
		return zero, err
	}
	return t.decodeUpdated(hashKey, sortKey, r)
}

func (t *Table[V]) decodeUpdated(hashKey, sortKey string, r client.Versioned) (zero V, _ error) {
	if r.Value == nil {
		return zero, nil
	}
	return t.decode(hashKey, sortKey, r.Value)
}

func (t *Table[V]) rawUpdate(u client.Update) client.Update {
	u.Return = true
	u.Args, u.IfArgs = argsFor[V](u.Args), argsFor[V](u.IfArgs)
	return u
}
