package query

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

const (
	// MaxSorted is the maximum number of records that one pass over the matches can sort when no index provides
	// the order.
	MaxSorted = 10_000
	// reducedPageBytes is the size of a top list, or of the groups, at which a shard ends its page.
	reducedPageBytes = 1 << 20
)

// topList keeps the first N rows in key order. It does not sort on every insertion: it collects rows until it
// reaches twice its row limit or byte limit, and then sorts them and discards the excess.
type topList struct {
	maxRows, maxBytes int
	reverse           bool
	// ranks is the range of keys that can still enter the list.
	ranks   expr.Span
	rows    []kv.Row
	bytes   int
	dropped bool
}

func sizeOfRow(row *kv.Row) int { return len(row.Key) + len(row.Value) }

// add copies a row into the list, unless the row cannot be among the top rows.
func (t *topList) add(row kv.Row) {
	if !t.ranks.Has(row.Key) {
		return
	}
	row.Key, row.Value = bytes.Clone(row.Key), bytes.Clone(row.Value)
	t.rows = append(t.rows, row)
	t.bytes += sizeOfRow(&row)
	if len(t.rows)/2 >= t.maxRows || t.bytes/2 >= t.maxBytes {
		t.trim()
	}
}

// trim sorts the rows, and keeps rows from the start of the list until maxRows or maxBytes is reached. It
// discards the remaining rows.
func (t *topList) trim() {
	slices.SortFunc(t.rows, func(a, b kv.Row) int { return bytes.Compare(a.Key, b.Key) })
	// A record that has moved in the index may have been read twice.
	t.rows = slices.CompactFunc(t.rows, func(a, b kv.Row) bool { return bytes.Equal(a.Key, b.Key) })
	if t.reverse {
		slices.Reverse(t.rows)
	}
	kept := 0
	for t.bytes = 0; kept < min(len(t.rows), t.maxRows) && t.bytes < t.maxBytes; kept++ {
		t.bytes += sizeOfRow(&t.rows[kept])
	}
	if kept < len(t.rows) {
		t.rows, t.dropped = slices.Delete(t.rows, kept, len(t.rows)), true
		t.ranks = t.ranks.And(startingAt(t.rows[kept-1].Key, !t.reverse))
	}
}

// topReducer builds a top list on a shard. It discards rows only to enforce the row limit. When the byte
// limit is reached, it ends the page instead.
type topReducer struct {
	plan     *Plan
	list     topList
	document expr.Document
	rank     []byte
	added    int

	// The following fields are for a sort that is resumed; see resumesort.go.
	reach     expr.Span // contains the positions that can enter the list
	reachAt   int       // the value of added when reach was computed
	exhausted bool
}

func newTopReducer(p *Plan) *topReducer {
	list := topList{maxRows: p.order.keep, maxBytes: math.MaxInt, reverse: p.Reverse, ranks: p.order.ranks}
	return &topReducer{plan: p, list: list}
}

func (t *topReducer) Add(stored []byte, r *kv.Record) {
	t.document.Reset(rowOf(stored, r.Value, r.Expire))
	t.rank = t.plan.order.rank(t.rank, stored, &t.document)
	if t.list.ranks.Has(t.rank) {
		row := kv.Row{Key: t.rank, Record: *r}
		row.Value = t.plan.Shown(r.Value)
		t.list.add(row)
		t.added++
	}
	if t.plan.ordering.has(resumesSort) {
		t.noteProgress()
	}
}

func (t *topReducer) Full() bool {
	p := t.plan
	hasEnough := t.exhausted || (p.hasShare() && t.added >= p.MaxRows)
	return hasEnough || t.list.bytes >= min(cmp.Or(p.MaxBytes, reducedPageBytes), reducedPageBytes)
}

func (t *topReducer) Rows(emit func(key []byte, r *kv.Record)) error {
	t.list.trim()
	for i := range t.list.rows {
		emit(t.list.rows[i].Key, &t.list.rows[i].Record)
	}
	return nil
}

// sorted implements Run.inOrder for a sort order that no index provides. It makes repeated passes over all
// matching records. Each pass finds the next N records in the sort order, or all of them if it fills an ExternalSort.
func (r *Run) sorted(ctx context.Context, visit func(Record) bool) (more bool, err error) {
	r.order.mustSort = true // even if the query switches to another index
	for r.wanted > 0 {
		if r.options.ExternalSort.isComplete() {
			return r.deliverExternalSort(visit)
		}
		if err := r.open(ctx); err != nil {
			return false, err
		}
		if err := r.drain(ctx, nil); err != nil {
			return false, err
		}
		if r.fillsExternalSort() {
			r.options.ExternalSort.complete(r.Index)
			continue
		}
		if b := r.options.ExternalSort; b != nil {
			b.needed = r.sortsAll
		}
		if more, err = r.deliverSorted(visit); err != nil || !more {
			return false, err
		}
		r.sortRest(r.order.ranks)
	}
	return true, nil
}

// fillsExternalSort reports whether the shards' replies go to the external sort instead of the top list. A sort
// that the shards can resume is cheaper in many passes, because its first pages need not wait for the last records.
func (r *Run) fillsExternalSort() bool {
	sorts := r.planned && r.ordering.has(needsSort) && r.order.paths != nil
	b := r.options.ExternalSort
	return sorts && b != nil && (b.needed || !r.ordering.has(resumesSort))
}

// deliverExternalSort calls visit for the next records of a complete external sort.
func (r *Run) deliverExternalSort(visit func(Record) bool) (more bool, err error) {
	b := r.options.ExternalSort
	r.Index = b.index
	var row kv.Row
	for err == nil && r.wanted > 0 && b.merge.More() {
		if row, err = b.next(); err == nil {
			err = r.deliver(&row, visit)
		}
	}
	r.order.ranks = startingAfter(row.Key, r.request.Reverse)
	return b.merge.More(), err
}

// deliverSorted calls visit for the records of the top list, once all shards have contributed to it.
func (r *Run) deliverSorted(visit func(Record) bool) (more bool, _ error) {
	r.top.trim()
	if r.top.dropped && r.limit == 0 && r.order.paths != nil && r.sortsAll {
		return false, refuse(ErrTooLarge,
			"no index provides this order, and the result exceeds %d records or %d bytes: "+
				"set a limit, or create an index",
			MaxSorted, r.top.maxBytes)
	}
	for i := range r.top.rows {
		row := &r.top.rows[i]
		after := r.top.rows[i+1:]
		if err := r.deliver(row, visit); err != nil || r.wanted == 0 || len(after) == 0 {
			r.order.ranks = startingAfter(row.Key, r.request.Reverse)
			return r.top.dropped || len(after) > 0, err
		}
	}
	return r.top.dropped, nil
}

// sortRest restarts the query for another pass over all matching records. That pass finds the first records, in
// the query's sort order, whose ranks (encoded sort values) are within the given range.
func (r *Run) sortRest(ranks expr.Span) {
	r.torn = r.torn || r.movesInOrder()
	r.order.ranks, r.order.mustSort = ranks, true
	r.request.Positions, r.progress = expr.Span{}, nil
	r.request.Settled, r.request.Chosen = r.options.NoIndex, 0
	r.mayChoose = r.request.Index == "" && !r.options.NoIndex
	r.refusals = nil
	r.restart()
}
