package gateway

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/load"
)

// examinedPerCall limits the records that one kv.Range examines, in case a filter matches few of them.
const examinedPerCall = 10_000

// byRanges reports whether the query's requests are sent as kv.Range instead of kv.Select. That is cheaper
// for listing one hash key, which needs no plan and has a cached count.
func (r *ShardReader) byRanges() bool {
	return r.selected.NoIndex && r.selected.HashKey != nil
}

// askRange executes q as a kv.Range. It responds as if the table had a single shard, because the router sends
// each range to the shard that owns its first key.
func (r *ShardReader) askRange(ctx context.Context, q *kv.Select) (a query.Answer, _ error) {
	within := r.selected.rangeOf(q)
	a.Shard = key.AllSlots
	if within.Empty() {
		return a, nil
	}
	c := r.newCall(q)
	c.Query, c.CountOnly = within, q.Mode == kv.SelectCount
	c.Op = load.MultiGet
	if c.CountOnly {
		c.Op = load.SortKeyCount
	}
	if err := r.fetch(ctx, c); err != nil {
		return a, err
	}
	if c.Status == kv.Incomplete {
		a.Next = c.Next
	} else if c.Status != kv.OK {
		return a, Invalid.Because("the table does not accept this range")
	}
	if q.Reverse {
		slices.Reverse(c.Rows)
	}
	a.Rows, a.Count = c.Rows, c.Count
	return a, nil
}

func (s *Selection) rangeOf(q *kv.Select) *kv.Range {
	within := &kv.Range{Span: kv.Span{Lower: firstKeyOf(q.Slots.From), Upper: firstKeyOf(q.Slots.To)}}
	within.HashKey, within.Reverse = s.HashKey, s.Reverse
	within.HashKeys, within.SortKeys = s.HashKeys, s.SortKeys
	if q.Mode != kv.SelectCount {
		within.MaxRows, within.MaxBytes = q.MaxRows, q.MaxBytes
	}
	within.MaxExamined, within.NoValues = examinedPerCall, q.NoValues
	within.Span = within.And(s.Span())
	left := expr.Span{From: within.Lower, To: within.Upper}.And(q.Positions)
	within.Span = kv.Span{Lower: left.From, Upper: left.To}
	return within
}

func firstKeyOf(slot uint32) []byte {
	if slot == key.SlotCount {
		return key.StoredEnd
	}
	return binary.BigEndian.AppendUint16(nil, uint16(slot))
}
