// Package hashexpiry carries the expiries of Redis hashes from one table to another.
//
// A hash can have an expiry as a whole, which clients extend or remove with one command. A scan reports only the
// earlier of that time and the field's own. If a copy stored that as the TTL of each record, a later EXPIRE would
// succeed, but the fields would still expire. Read therefore looks both times up, and Writer stores both.
package hashexpiry

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// Row has the fields of client.Row, which this package may not import.
type Row = struct {
	HashKey, SortKey, Value []byte
	Expires                 time.Time
	Permanent               bool
}

// Times holds the expiry of a hash, and the own expiry of one of its fields. A zero time means no expiry.
type Times struct{ Key, Field time.Time }

// Calls is the release level from which all servers have the calls that this package makes.
const Calls release.Feature = 16

// Latest is the latest expiry time that a row can have.
var Latest = time.Unix(key.EpochUnix+math.MaxUint32, 0).UTC()

// Earlier returns when a record with these times expires.
func (t Times) Earlier() time.Time {
	if t.Key.IsZero() || (!t.Field.IsZero() && t.Field.Before(t.Key)) {
		return roundUp(t.Field)
	}
	return roundUp(t.Key)
}

// roundUp rounds to whole seconds, in which records are written. They must not expire early.
func roundUp(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(time.Second - 1).Truncate(time.Second)
}

const (
	// callsAtOnce is the number of concurrent requests, each of which is about one hash.
	callsAtOnce = 64
	// fieldsPerCall keeps a lookup within kv.MaxTransactionBytes, unless the names of the fields average 4 KB.
	fieldsPerCall = kv.MaxTransactionBytes / 4096
)

// each calls f concurrently for all items.
func each[T any](ctx context.Context, items []T, f func(context.Context, T) error) error {
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(callsAtOnce)
	for _, item := range items {
		group.Go(func() error { return f(failed, item) })
	}
	return group.Wait()
}

// Read returns an element for each row of a scan of t. It is nil unless the row is a field of a hash that expires.
func Read[R ~Row](ctx context.Context, t toolapi.Table, scanned []R) ([]*Times, error) {
	rows := make([]Row, len(scanned))
	var lookups [][]int // each lists rows of one hash
	for i := range scanned {
		r := Row(scanned[i])
		rows[i] = r
		if r.Expires.IsZero() || len(r.HashKey) == 0 || len(r.SortKey) == 0 {
			continue
		}
		n := len(lookups) - 1
		if n < 0 || len(lookups[n]) == fieldsPerCall || !bytes.Equal(rows[lookups[n][0]].HashKey, r.HashKey) {
			lookups, n = append(lookups, nil), n+1
		}
		lookups[n] = append(lookups[n], i)
	}
	times := make([]*Times, len(rows))
	return times, each(ctx, lookups, func(ctx context.Context, places []int) error {
		var fields [][]byte
		for _, i := range places {
			fields = append(fields, rows[i].SortKey)
		}
		found, err := t.HashExpiry(ctx, rows[places[0]].HashKey, fields)
		if err != nil {
			return fmt.Errorf("read the expiry of the hash %.60q: %w", rows[places[0]].HashKey, err)
		}
		for _, i := range places {
			// A field that has gone since the scan keeps the expiry that the scan has reported.
			if own, exists := found.Fields[string(rows[i].SortKey)]; exists {
				times[i] = &Times{Key: found.Key, Field: own}
			}
		}
		return nil
	})
}

// Writer writes rows together with the expiries of their hashes. Such an expiry applies to all stored records
// under the hash key, so the caller must know that the table has no others. R is client.Row.
type Writer[R ~Row] struct {
	Table toolapi.Table
	// Stored has the results of HashExpiry that the caller has just obtained, by hash key. Write looks up the others.
	Stored map[string]toolapi.HashExpiry
}

// UnsetError means that fields may have been written without the expiry of their hash.
type UnsetError struct {
	HashKeys []string
	Cause    error
}

func (e *UnsetError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *UnsetError) Unwrap() error { return e.Cause }

// hash is the plan for one hash of a batch.
type hash struct {
	key []byte
	at  time.Time // zero if the fields keep the expiries of their rows
	// inherited is true if the stored hash has that expiry, and passes it on to the new fields. It is then set only if
	// the hash has expired in between, because setting it rewrites all fields.
	inherited bool
}

// Write passes the rows to write, each with only its own expiry, and then sets the expiries of their hashes. times is
// empty, or has an element for each row. Write may be repeated after an error. If the table has no hashes, as in Apache
// Pegasus, the rows are written unchanged.
func (w Writer[R]) Write(ctx context.Context, rows []R, times []*Times, write func([]R) error) error {
	var hashes []*hash
	byKey := map[string]*hash{}
	for i, t := range times {
		if name := Row(rows[i]).HashKey; t != nil && byKey[string(name)] == nil {
			hashes = append(hashes, &hash{key: name, at: t.Key})
			byKey[string(name)] = hashes[len(hashes)-1]
		}
	}
	if len(hashes) == 0 {
		return write(rows)
	}
	if err := each(ctx, hashes, w.plan); err != nil {
		return err
	}
	rows = slices.Clone(rows)
	for i, t := range times {
		if r := Row(rows[i]); t != nil && !byKey[string(r.HashKey)].at.IsZero() {
			if r.Expires = roundUp(t.Field); r.Expires.After(Latest) {
				r.Expires = time.Time{}
			}
			r.Permanent = r.Expires.IsZero()
			rows[i] = R(r)
		}
	}
	hashes = slices.DeleteFunc(hashes, func(h *hash) bool { return h.at.IsZero() })
	err := write(rows)
	if err == nil {
		err = each(ctx, hashes, func(ctx context.Context, h *hash) error {
			return w.Table.ExpireHash(ctx, h.key, h.at, h.inherited)
		})
	}
	if err == nil || len(hashes) == 0 {
		return err
	}
	unset := &UnsetError{Cause: err}
	for _, h := range hashes {
		unset.HashKeys = append(unset.HashKeys, string(h.key))
	}
	return unset
}

// plan compares h with the stored hash. The lookup also shows, before the fields are written, that the table and the
// user's rights allow setting the expiry.
func (w Writer[R]) plan(ctx context.Context, h *hash) error {
	stored, known := w.Stored[string(h.key)]
	if !known {
		var err error
		if stored, err = w.Table.HashExpiry(ctx, h.key, nil); err != nil {
			return fmt.Errorf("read the expiry of the hash %.60q: %w", h.key, err)
		}
	}
	if stored.Unsupported {
		h.at = stored.Key
	}
	h.inherited = stored.Key.Equal(h.at)
	return nil
}
