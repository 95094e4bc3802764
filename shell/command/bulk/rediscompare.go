package bulk

import (
	"bytes"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/transfer/live"
)

// This file verifies a Redis copy. It reads every key of the source again, together with the table's records
// under that hash key, and checks that both have the same fields, values and expiry times.

// expiryMargin is the tolerance for comparing expiry times. It covers rounding to seconds and the latency of
// the reply that carried the TTL. A record that expires within the margin may be missing on either side.
const expiryMargin = 5 * time.Second

// The ways in which a key can differ between the source and the table.
const (
	missingKey  = "missing"
	otherFields = "with different fields"
	otherValue  = "with a different value"
	otherExpiry = "with a different expiry"
)

func (r *redisCopy) compareAll(ctx context.Context) error {
	if err := r.visitAll(ctx, "keys compared", r.compareKeys); err != nil {
		return err
	}
	return r.findSurplus(ctx)
}

// visitAll calls visit for all keys of the source. It neither uses nor updates the cursor file.
func (r *redisCopy) visitAll(ctx context.Context, unit string, visit keyVisitor) error {
	r.startProgress(unit, 0)
	defer r.bar.End()
	for _, address := range r.servers {
		if err := r.scanServer(ctx, address, map[string]string{}, visit, func(int) error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

// preview returns the notes for a dry run, which list the keys of unsupported types and the keys that exist
// only in the table.
func (r *redisCopy) preview(ctx context.Context) (notes []string, err error) {
	r.source.TypesOnly = true
	err = r.visitAll(ctx, "keys checked", func(ctx context.Context, _ *live.RedisServer, keys []live.RedisKey) error {
		for _, k := range keys {
			if !k.IsCopied() {
				r.left.Add(k.Type, k.Name)
			}
		}
		return r.keepPace(ctx, len(keys))
	})
	if err == nil {
		err = r.findSurplus(ctx)
	}
	if r.left.Total() > 0 {
		notes = append(notes, "keys of other types would be left in the source: "+r.left.String())
	}
	if r.surplus.Total() > 0 {
		notes = append(notes, "--remove_surplus deletes the keys that are "+r.surplus.String())
	}
	return notes, err
}

func (r *redisCopy) compareKeys(ctx context.Context, server *live.RedisServer, keys []live.RedisKey) error {
	differences, records := make([]string, len(keys)), 0
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(keysAtOnce)
	for i := range keys {
		k := &keys[i]
		if records += len(k.Records); k.IsCopied() && k.IsWhole() {
			group.Go(func() (err error) {
				differences[i], err = r.compareSmall(failed, k)
				return err
			})
		}
	}
	err := group.Wait()
	for i := 0; i < len(keys) && err == nil; i++ {
		k := &keys[i]
		if !k.IsWhole() {
			differences[i], err = r.compareLarge(ctx, server, k)
		}
		switch {
		case k.Fault != nil:
			r.left.Add(k.Fault.Error(), k.Name)
		case !k.IsCopied():
			r.left.Add(k.Type, k.Name)
		case differences[i] != "":
			r.different.Add(differences[i], k.Name)
		default:
			r.equal++
		}
	}
	if err != nil {
		return err
	}
	return r.keepPace(ctx, records)
}

func (r *redisCopy) scanKey(k *live.RedisKey) *client.Scanner {
	return r.table.Scan(k.Name, client.Range{}, client.ScanOptions{Expiry: true, NoPrefetch: true})
}

// compareSmall compares the table with a key whose fields have all been read. It returns the kind of
// difference, or "" if there is none.
func (r *redisCopy) compareSmall(ctx context.Context, k *live.RedisKey) (string, error) {
	if len(k.Name) == 0 { // an empty hash key cannot be scanned
		return r.compareNameless(ctx, k)
	}
	var rows []client.Row
	err := r.eachPage(ctx, r.scanKey(k), func(page []client.Row) (bool, error) {
		rows = append(rows, page...)
		return len(rows) <= 2*len(k.Records), nil // stop early: this many rows already prove a difference
	})
	return r.differenceOf(k.Records, rows), err
}

func (r *redisCopy) compareNameless(ctx context.Context, k *live.RedisKey) (string, error) {
	found, err := r.table.GetRecord(ctx, nil, nil)
	if errors.Is(err, client.ErrNotFound) {
		return r.differenceOf(k.Records, nil), nil
	}
	return r.differenceOf(k.Records, []client.Row{{Value: found.Value, Expires: found.Expires}}), err
}

// compareLarge is like compareSmall, but works for a hash of any size. For each page of the table's fields,
// it fetches the same fields from the source. The hashes are equal if all those fields match and both sides
// have the same number of fields.
func (r *redisCopy) compareLarge(
	ctx context.Context, server *live.RedisServer, k *live.RedisKey,
) (difference string, err error) {
	var have, want int64
	err = r.eachPage(ctx, r.scanKey(k), func(rows []client.Row) (bool, error) {
		var names [][]byte
		for _, row := range rows {
			names = append(names, row.SortKey)
		}
		records, count, err := server.Fields(*k, names)
		if err != nil {
			return false, r.sourceError(r.source.Address, err)
		}
		have, want, difference = have+int64(len(rows)), count, r.differenceOf(records, rows)
		return difference == "", r.keepPace(ctx, len(rows))
	})
	switch {
	case difference != "" || r.expiresSoon(k.Expires):
	case have == 0:
		difference = missingKey
	case have != want:
		difference = otherFields
	}
	return difference, err
}

func (r *redisCopy) expiresSoon(t time.Time) bool {
	return !t.IsZero() && t.Sub(r.source.Now()) < expiryMargin
}

// differenceOf compares the source records of one key with the table's rows. It returns the kind of
// difference, or "" if there is none.
func (r *redisCopy) differenceOf(records []transfer.Record, rows []client.Row) string {
	have := make(map[string]*client.Row, len(rows))
	for i := range rows {
		have[string(rows[i].SortKey)] = &rows[i]
	}
	for _, want := range records {
		if want.Expires.After(latestExpiry) {
			want.Expires = time.Time{}
		}
		switch got := have[string(want.SortKey)]; {
		case got == nil && r.expiresSoon(want.Expires):
		case len(rows) == 0:
			return missingKey
		case got == nil:
			return otherFields
		case !bytes.Equal(got.Value, want.Value):
			return otherValue
		case got.Expires.Sub(want.Expires).Abs() > expiryMargin:
			return otherExpiry
		}
	}
	for _, want := range records {
		delete(have, string(want.SortKey))
	}
	for _, row := range have {
		if !r.expiresSoon(row.Expires) {
			return otherFields
		}
	}
	return ""
}
