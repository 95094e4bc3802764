package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
)

// defaultPage is the page size, in records, for a query that has no limit.
const defaultPage = 1000

// Page returns the next records in order, and a cursor for the records after them. The cursor is empty if
// there are no more records.
func (r *Run) Page(ctx context.Context) (records []Record, cursor string, err error) {
	r.limit = cmp.Or(r.limit, defaultPage)
	if err := r.start(ctx, kv.SelectRecords); err != nil {
		return nil, "", err
	}
	size := 0
	records = make([]Record, 0, min(r.limit, r.buffered()))
	more, err := r.inOrder(ctx, func(rec Record) bool {
		records = append(records, rec)
		size += len(rec.HashKey) + len(rec.SortKey) + len(rec.Value)
		return size < r.options.MaxBytes
	})
	if err != nil || !more {
		return records, "", err
	}
	return records, r.cursor(ctx, r.wanted > 0), nil
}

// buffered estimates the number of rows that have been fetched but not delivered.
func (r *Run) buffered() int {
	if r.options.ExternalSort.isComplete() {
		return MaxSorted
	}
	rows := len(r.top.rows)
	for _, s := range r.streams {
		rows += len(s.rows)
	}
	return rows
}

// Each calls visit for each record, until visit returns false. A scan without a limit or a sort order reads
// several shards, or several parts of one shard, concurrently. In that case records are only ordered within
// each hash key.
func (r *Run) Each(ctx context.Context, visit func(Record) bool) error {
	r.timeout = 0
	if err := r.start(ctx, kv.SelectRecords); err != nil {
		return err
	}
	if r.limit == 0 && r.order == nil && !r.byIndex() {
		return r.drain(ctx, visit)
	}
	_, err := r.inOrder(ctx, visit)
	return err
}

// Count returns the number of matching records, up to the query's limit.
func (r *Run) Count(ctx context.Context) (int64, error) {
	if r.order != nil && r.turn == kv.TurnResumed {
		return 0, refuse(ErrInvalid, "a count cannot resume from the cursor of a query with an order")
	}
	r.order = nil
	if err := r.start(ctx, kv.SelectCount); err != nil {
		return 0, err
	}
	err := r.drain(ctx, nil)
	return min(r.count, int64(r.wanted)), err
}

// Missing calls visit for each record that should be in the named index but is not.
func (r *Run) Missing(ctx context.Context, visit func(Record) bool) error {
	if err := r.start(ctx, kv.SelectMissing); err != nil {
		return err
	}
	return r.drain(ctx, visit)
}

// Stale returns the number of entries in the named index that belong to no stored record.
func (r *Run) Stale(ctx context.Context) (int64, error) {
	if err := r.start(ctx, kv.SelectStale); err != nil {
		return 0, err
	}
	err := r.drain(ctx, nil)
	return r.count, err
}

// Progress returns the percentage of slots for which the named index is built. It is 100 only if the index is ready.
func (r *Run) Progress(ctx context.Context) (int, error) {
	err := r.start(ctx, kv.SelectProgress)
	return int(r.built * 100 / key.SlotCount), err
}

// drain reads all streams concurrently, without merging them into order. visit is nil if the records are not
// needed.
func (r *Run) drain(ctx context.Context, visit func(Record) bool) error {
	for {
		for _, s := range r.streams {
			for i := 0; i < len(s.rows) && visit != nil; i++ {
				if err := r.deliver(&s.rows[i], visit); err != nil || r.wanted == 0 {
					return err
				}
			}
			s.rows = nil
		}
		if r.ordering.has(resumesSort) {
			r.top.trim() // the next requests then ask only for the ranks that can still matter
		} else {
			r.separateShards() // a long read is faster with one request per shard
		}
		r.divideScans()
		streams := r.batch(nil, (*shardStream).needsFetch)
		counted := visit == nil && !r.reduces() && r.count >= int64(r.wanted)
		if len(streams) == 0 || counted {
			return nil
		}
		if err := r.advance(ctx, streams, nil); err != nil {
			return err
		}
	}
}

// advance fetches the next page of the given streams. If Run.fetch restarts the query, advance also calls
// Run.open to send the initial requests again.
func (r *Run) advance(ctx context.Context, streams []*shardStream, due *shardStream) error {
	if err := r.fetch(ctx, streams, due); err != nil || r.planned {
		return err
	}
	return r.open(ctx)
}

// inOrder calls visit for the requested records in the query's order, and reports whether there may be more.
func (r *Run) inOrder(ctx context.Context, visit func(Record) bool) (more bool, err error) {
	more, err = r.merge(ctx, visit)
	switch {
	case err != nil:
		return false, err
	case r.ordering.has(needsSort):
	case more || !r.ordering.has(lacksMissing):
		return more, nil
	default:
		var missing expr.Value
		r.sortRest(expr.WithPrefix(missing.AppendKey(nil)))
	}
	return r.sorted(ctx, visit)
}

// merge merges the streams, and calls visit for each record in order of position. It reports whether there may
// be more records. If the query's order requires the shards to sort the records, merge returns without calling
// visit; see Run.sorted.
func (r *Run) merge(ctx context.Context, visit func(Record) bool) (more bool, err error) {
	for fetched := false; err == nil && !r.ordering.has(needsSort); {
		due, at := r.earliestStream()
		switch {
		case due == nil || r.wanted == 0:
			return due != nil, nil
		case len(due.rows) > 0:
			r.last = at
			err = r.deliver(&due.rows[0], visit)
			due.rows = due.rows[1:]
			continue
		case fetched && r.mayPauseAt(due) && !r.needsRecord() && r.timeout > 0 && time.Since(r.began) > r.timeout:
			return true, nil
		}
		streams := []*shardStream{due} // a scan needs no later shard until this one is finished
		if r.byIndex() {
			streams = r.batch(streams, func(s *shardStream) bool { return s != due && s.needsFetch() && !s.oversized })
		}
		err = r.advance(ctx, streams, due)
		fetched = true
	}
	return false, err
}

// mayPauseAt reports whether the current page may end early while the query is waiting for s, the stream with
// the next record. A page may only end early if it has made progress, so that its new cursor is ahead of its
// starting cursor. A forward scan may also end the page between two shards, so that one page does not have to
// wait for many small shards.
func (r *Run) mayPauseAt(s *shardStream) bool {
	return s.requests > 0 || !r.byIndex() && !r.request.Reverse
}

// deliver passes one record to visit. After that, the query can no longer switch to another index.
func (r *Run) deliver(row *kv.Row, visit func(Record) bool) error {
	rec, err := r.recordOf(row)
	if err != nil {
		return err
	}
	r.mayChoose = false
	r.wanted--
	if ok := visit(rec); !ok {
		r.wanted = 0
	}
	return nil
}

func (r *Run) recordOf(row *kv.Row) (Record, error) {
	stored, hasFields := row.Key, r.byIndex()
	if r.ordering.has(needsSort) {
		hasFields = r.order.paths != nil
	}
	if r.ordering.paths > 0 {
		stored = fieldindex.RecordAfter(stored, r.ordering.paths)
	} else if hasFields {
		stored = fieldindex.RecordAt(stored)
	}
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	if err != nil {
		return Record{}, fmt.Errorf("%w: %w", kv.ErrWire, err)
	}
	return Record{slices.Clip(hashKey), slices.Clip(sortKey), row.Record}, nil
}
