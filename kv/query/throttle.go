package query

import (
	"context"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Each server enforces a share of a table's throttle, and a query counts where its first request goes. Scans all begin
// at one shard, so they would get only one share. While a table is throttled, they therefore take turns among the
// servers with a request that reads no records.

// slotStride is the number of slots divided by the golden ratio. Its multiples spread evenly over the slots.
const slotStride = 40503

// MarkThrottled notes in the answer to a query's first request that it has counted against a throttle.
func MarkThrottled(a *kv.Selected) {
	o := decodeOrdering(a.Ordering)
	o.flags |= throttled
	a.Ordering = o.encode()
}

// noteThrottle tells later queries whether an answer has the mark of MarkThrottled.
func (r *Run) noteThrottle(q *kv.Select, a *Answer) {
	if q.Turn == kv.TurnFirst {
		r.table.Layout.throttled.Store(decodeOrdering(a.Ordering).has(throttled))
	}
}

// admitScan has a new scan of a throttled table counted by the shard whose turn it is. It sends nothing if that shard
// belongs to the stream that is asked first anyway.
func (r *Run) admitScan(ctx context.Context, first *shardStream) error {
	layout := r.table.Layout
	isNewScan := r.turn == kv.TurnFirst && r.mayScanInOrder() && r.hashSlots == nil
	if !isNewScan || !r.extended() || !layout.throttled.Load() {
		return nil
	}
	slot := layout.scanTurns.Add(1) * slotStride % key.SlotCount
	if slices.ContainsFunc(first.slots, func(s key.Slots) bool { return s.Has(uint16(slot)) }) {
		return nil
	}
	q := r.request // with its filter, under which the servers' statistics count the call
	q.Slots = key.Slots{From: slot, To: slot + 1}
	q.Positions = expr.Span{From: []byte{0}, To: []byte{0}} // none
	q.Turn, q.Scan = kv.TurnFirst, r.options.NoIndex
	a, err := r.table.Ask(ctx, new(q)) // Ask may change its copy
	if err != nil {
		return err
	}
	r.noteThrottle(&q, &a)
	r.turn = kv.TurnFurther
	return nil
}
