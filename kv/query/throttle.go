package query

import (
	"context"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Each server enforces its share of a table's throttle, and a query is counted by the server that receives
// its first request. All scans start at the same shard, so together they would only get one server's share.
// While a table is throttled, each scan therefore starts with a request that reads no records, and these
// requests rotate among the servers.

// slotStride is the number of slots divided by the golden ratio. Its multiples spread evenly over the slots.
const slotStride = 40503

// MarkThrottled sets a flag in a reply to indicate that the request counted against a throttle. It is used for
// the first request of a query.
func MarkThrottled(a *kv.Selected) {
	o := decodeOrdering(a.Ordering)
	o.flags |= throttled
	a.Ordering = o.encode()
}

// noteThrottle records, for later queries, whether the reply to a first request was marked by MarkThrottled.
func (r *Run) noteThrottle(q *kv.Select, a *Answer) {
	if q.Turn == kv.TurnFirst {
		r.table.Layout.throttled.Store(decodeOrdering(a.Ordering).has(throttled))
	}
}

// admitScan counts a new scan against the table's rate limit, by sending an empty request to one shard.
// Successive scans choose different shards in turn. The stream argument is about to receive the query's first
// real request, so admitScan sends nothing if the chosen shard belongs to that stream.
func (r *Run) admitScan(ctx context.Context, first *shardStream) error {
	layout := r.table.Layout
	isNewScan := r.turn == kv.TurnFirst && r.mayScanInOrder() && r.hashSlots == nil
	if !isNewScan || !layout.throttled.Load() {
		return nil
	}
	slot := layout.scanTurns.Add(1) * slotStride % key.SlotCount
	if slices.ContainsFunc(first.slots, func(s key.Slots) bool { return s.Has(uint16(slot)) }) {
		return nil
	}
	q := r.request // keep the filter, by which the servers' statistics group the call
	q.Slots = key.Slots{From: slot, To: slot + 1}
	q.Positions = expr.Span{From: []byte{0}, To: []byte{0}} // an empty range
	q.Turn, q.Scan = kv.TurnFirst, r.options.NoIndex
	a, err := r.table.Ask(ctx, new(q)) // Ask may modify its argument
	if err != nil {
		return err
	}
	r.noteThrottle(&q, &a)
	r.turn = kv.TurnFurther
	return nil
}
