package client

import (
	"context"
	"math"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// SetRows writes rows in the form that a scan returns them, each with its own absolute expiry time. It is
// intended for copying records: unlike a TTL, an absolute time depends neither on the local clock nor on how
// long the copy takes. Expiry times are truncated to whole seconds. A row without an expiry time gets the
// table's default TTL, unless it is Permanent. A row whose expiry time has passed still overwrites the existing
// record, which is then no longer visible.
//
// Grouping, atomicity and results are the same as for BatchSet.
func (t *Table) SetRows(ctx context.Context, rows []Row) ([]error, error) {
	return waitOrCancel(ctx, t.SetRowsAsync(ctx, rows))
}

// SetRowsAsync is the asynchronous version of SetRows.
func (t *Table) SetRowsAsync(ctx context.Context, rows []Row) *Deferred[[]error] {
	type group struct {
		hashKey   string
		expires   int64
		permanent bool
	}
	t = t.Pinned()
	b := newWriteBatch(ctx, t, "set-rows", len(rows))
	groups := groupBy(len(rows), func(i int) (group, bool) {
		return group{string(rows[i].HashKey), rows[i].Expires.Unix(), rows[i].Permanent}, len(rows[i].HashKey) > 0
	})
	groups = divideGroups(groups, t.c.cfg.batchBytes, func(i int) int { return len(rows[i].SortKey) + len(rows[i].Value) })
	for _, indexes := range groups {
		t.setGroup(rows, indexes).startPart(&b.ctx, byCaller, b.part(indexes))
	}
	b.end()
	return b.d
}

// setGroup prepares the write of the rows at the given indexes, which must all have the same hash key and
// expiry time.
func (t *Table) setGroup(rows []Row, indexes []int) prepared[nothing] {
	first := rows[indexes[0]]
	at, err := first.expiry(opSet.name, t.name)
	if err != nil {
		return prepared[nothing]{err: err}
	}
	if len(indexes) == 1 {
		return t.setAt(first.HashKey, first.SortKey, first.Value, at)
	}
	records := make([]Record, len(indexes))
	for n, i := range indexes {
		records[n] = Record{rows[i].SortKey, rows[i].Value}
	}
	return t.multiSetAt(first.HashKey, records, at)
}

// SetRowIfAbsent writes a row like SetRows, but only if the record does not exist. The result's Passed field
// reports whether the row was written. It is implemented as a CheckAndSet on a single record, so the hash key
// may be empty unless the row is Permanent.
func (t *Table) SetRowIfAbsent(ctx context.Context, row Row) (CheckResult, error) {
	return waitOrCancel(ctx, t.SetRowIfAbsentAsync(ctx, row))
}

// SetRowIfAbsentAsync is the asynchronous version of SetRowIfAbsent.
func (t *Table) SetRowIfAbsentAsync(ctx context.Context, row Row) *Deferred[CheckResult] {
	at, err := row.expiry(opCheckAndSet.name, t.name)
	if err == nil {
		err = checkKey(opCheckAndSet.name, t.name, row.HashKey, false)
	}
	if err != nil {
		return prepared[CheckResult]{err: err}.async(ctx, t.c)
	}
	absent := Check{SortKey: row.SortKey, Type: ValueNotExist}
	put := Put{SortKey: row.SortKey, Value: row.Value}
	return t.checkAndSetAt(&opCheckAndSet, row.HashKey, absent, put, at).async(ctx, t.c)
}

func (r *Row) expiry(op, table string) (expiry, error) {
	if r.Permanent && r.Expires.IsZero() {
		return expiry{permanent: true}, nil
	}
	return checkExpires(op, table, r.Expires)
}

// checkExpires validates an expiry time and converts it to the protocol's format; it is the inverse of
// expiresAt. A time before the protocol's epoch is rounded up to 1, because 0 means that the record never
// expires.
func checkExpires(op, table string, expires time.Time) (expiry, error) {
	if expires.IsZero() {
		return expiry{}, nil
	}
	at := max(1, expires.Unix()-key.EpochUnix)
	if at > math.MaxUint32 {
		return expiry{}, invalid(op, table, "the expiry time %s is too far in the future; the latest is %s",
			expires.UTC().Format(time.RFC3339), expiresAt(math.MaxUint32).UTC().Format(time.RFC3339))
	}
	return expiry{at: int32(uint32(at))}, nil
}
