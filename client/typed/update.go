package typed

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/retry"
)

// Update replaces a value with what change makes of it, and returns the new value. If there is no record,
// change gets the zero value and found is false. The record keeps its expiry time. The hash key must not be empty.
// The whole value is encoded anew, which drops members of a document that V lacks; see UpdateFields.
//
// If another writer comes in between, change is called again with the newer value, so it should have no side
// effects. Its error is returned as it is, and nothing is written. After 100 conflicts the error is
// client.ErrConflict. change is not run again after an unknown outcome; see client.IsUnknownOutcome.
func (t *Table[V]) Update(ctx context.Context, hashKey, sortKey string, change func(old V, found bool) (V, error)) (V, error) {
	var zero V
	backoff := retry.Conflicts()
	for attempt := 1; ; attempt++ {
		pinned := New(t.raw.Pinned(), t.codec) // a version means nothing in another table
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
		backoff.Wait(ctx) // if ctx has ended, the next read reports it
	}
}

func (t *Table[V]) tryUpdate(ctx context.Context, hashKey, sortKey string, change func(V, bool) (V, error)) (value V, written bool, err error) {
	hash, sort := []byte(hashKey), []byte(sortKey)
	old, err := t.raw.GetRecord(client.WithMaxAge(ctx, 0), hash, sort)
	found := err == nil
	if found {
		value, err = t.decode(hashKey, sortKey, old.Value)
	} else if errors.Is(err, client.ErrNotFound) {
		err = nil
	}
	if err != nil {
		return value, false, err
	}
	if value, err = change(value, found); err != nil {
		return value, false, err
	}
	data, err := t.encode(hashKey, sortKey, value)
	if err != nil {
		return value, false, err
	}
	unchanged := client.HasVersion(sort, old.Version)
	r, err := t.raw.Txn(hash).If(unchanged).Then(client.ReplaceMutation(sort, data)).Commit(ctx)
	if errors.Is(err, client.ErrInvalidArgument) && !client.IsUnknownOutcome(err) { // for an earlier release
		r, err = t.raw.Txn(hash).If(unchanged).Then(client.PutUntilMutation(sort, data, old.Expires)).Commit(ctx)
	}
	return value, r.Held, err
}

// UpdateFields is client.Table.Update for a JSON value, and always returns the new value. Unlike Update it takes one
// round trip, never conflicts, and keeps the members that V lacks. After ErrCodec, the update has been applied.
func (t *Table[V]) UpdateFields(ctx context.Context, hashKey, sortKey string, u client.Update) (zero V, _ error) {
	r, err := t.raw.Update(ctx, []byte(hashKey), []byte(sortKey), t.rawUpdate(u))
	if err != nil {
		return zero, err
	}
	return t.decode(hashKey, sortKey, r.Value)
}

func (t *Table[V]) rawUpdate(u client.Update) client.Update {
	u.Return = true
	u.Args, u.IfArgs = argsFor[V](u.Args), argsFor[V](u.IfArgs)
	return u
}
