package query

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// defaultPage is the number of records in a page without a limit.
const defaultPage = 1000

// Page returns the next records in order, and the cursor behind them. The cursor is empty if no more can follow.
func (r *Run) Page(ctx context.Context) (records []Record, cursor string, err error) {
	size, limit := 0, cmp.Or(r.limit, defaultPage)
	records = make([]Record, 0, min(limit, 32))
	cursor, err = r.merge(ctx, limit, func(rec Record) bool {
		records, size = append(records, rec), size+len(rec.HashKey)+len(rec.SortKey)+len(rec.Value)
		return size < maxPageBytes
	})
	return records, cursor, err
}

// Each hands records to visit until it returns false. A scan without a limit reads several shards at once, and keeps only
// the order within each hash key.
func (r *Run) Each(ctx context.Context, visit func(Record) bool) error {
	if err := r.open(ctx, cmp.Or(r.limit, defaultPage)); err != nil {
		return err
	}
	if r.limit == 0 && !r.byIndex() {
		return r.drain(ctx, visit)
	}
	r.patience = 0
	_, err := r.merge(ctx, cmp.Or(r.limit, math.MaxInt), visit)
	return err
}

// Count returns the number of records, up to the query's limit.
func (r *Run) Count(ctx context.Context) (int64, error) {
	r.request.Mode = kv.SelectCount
	err := r.drain(ctx, nil)
	return min(r.count, int64(cmp.Or(r.limit, math.MaxInt))), err
}

// Missing hands visit the records that belong into the named index and are not in it.
func (r *Run) Missing(ctx context.Context, visit func(Record) bool) error {
	r.request.Mode = kv.SelectMissing
	return r.drain(ctx, visit)
}

// Progress returns the percentage of slots for which the named index is built. It is 100 only if the index is ready.
func (r *Run) Progress(ctx context.Context) (int, error) {
	r.request.Mode = kv.SelectProgress
	err := r.drain(ctx, nil)
	return int(r.built * 100 / key.SlotCount), err
}

// drain reads all lanes side by side, without merging them. visit is nil for a mode without records.
func (r *Run) drain(ctx context.Context, visit func(Record) bool) error {
	err := r.open(ctx, r.limit)
	for err == nil {
		for _, l := range r.lanes {
			for i := 0; i < len(l.rows) && visit != nil; i++ {
				if rec, err := r.recordOf(&l.rows[i]); err != nil || !visit(rec) {
					return err
				}
			}
			l.rows = nil
		}
		lanes := r.hungryLanes()
		if len(lanes) == 0 || r.limit > 0 && r.count >= int64(r.limit) {
			break
		}
		_, err = r.fetch(ctx, lanes, r.limit)
	}
	return err
}

// merge hands records to visit in the order of their positions, and returns the cursor behind the last.
func (r *Run) merge(ctx context.Context, wanted int, visit func(Record) bool) (cursor string, _ error) {
	began := time.Now()
	err := r.open(ctx, wanted)
	for fetched := false; err == nil; {
		l, at := r.foremost()
		switch {
		case l == nil:
			return "", nil
		case len(l.rows) > 0:
			rec, err := r.recordOf(&l.rows[0])
			if err != nil {
				return "", err
			}
			if l.rows, wanted = l.rows[1:], wanted-1; visit(rec) && wanted > 0 {
				continue
			}
			if next, _ := r.foremost(); next == nil {
				return "", nil
			}
			return r.cursorBehind(at), nil
		case fetched && r.mayPauseAt(l) && r.patience > 0 && time.Since(began) > r.patience:
			return r.cursorAt(at), nil
		}
		lanes := []*lane{l} // a scan needs no later shard before this one has ended
		if r.byIndex() {
			lanes = r.hungryLanes()
		}
		_, err = r.fetch(ctx, lanes, wanted)
		fetched = true
	}
	return "", err
}

// mayPauseAt reports whether a cursor at the foremost lane is further on than the one with which the page began. In a forward
// scan that also holds between two shards, so that a page need not wait for many small ones.
func (r *Run) mayPauseAt(l *lane) bool { return l.asked || !r.byIndex() && !r.request.Reverse }

// foremost returns the lane whose next record may come before all others, and the position or bound of that record.
func (r *Run) foremost() (first *lane, at []byte) {
	for _, l := range r.lanes {
		head, ok := r.headOf(l)
		order := bytes.Compare(head, at)
		if r.request.Reverse {
			order = compareEnds(at, head)
		}
		// After a split, a lane may have stopped at an entry of its sibling. A cursor at that bound must not repeat the record.
		if ok && (first == nil || order < 0 || order == 0 && l.hungry() != r.request.Reverse) {
			first, at = l, head
		}
	}
	return first, at
}

func (r *Run) headOf(l *lane) (head []byte, ok bool) {
	if len(l.rows) > 0 {
		return l.rows[0].Key, true
	}
	if !l.asked && !l.ended && !r.byIndex() {
		l.left = l.left.And(spanOfSlots(l.slots))
		l.ended = l.left.Empty()
	}
	if r.request.Reverse {
		return l.left.To, !l.ended
	}
	return l.left.From, !l.ended
}

// compareEnds orders upper bounds, of which nil is the highest.
func compareEnds(a, b []byte) int {
	switch {
	case a == nil && b == nil:
		return 0
	case a == nil:
		return 1
	case b == nil:
		return -1
	}
	return bytes.Compare(a, b)
}
