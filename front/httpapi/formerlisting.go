package httpapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

// This file keeps listings working during an upgrade. Until it is finalized, a leader may know no kv.Select, and the
// next page may go to a server that knows only the former cursors.

// examinedPerCall bounds the work for one kv.Range when a filter passes few records.
const examinedPerCall = 10_000

// byRanges reports whether the run's requests are sent as kv.Range.
func (r *shardReader) byRanges() bool { return r.selected.NoIndex && !release.Scans.In(r.level) }

// askRange answers as if the table had one shard, since the router takes a range to the shard of its first key.
func (r *shardReader) askRange(ctx context.Context, q *kv.Select) (a query.Answer, _ error) {
	within, err := r.selected.rangeOf(q)
	a.Shard = key.AllSlots
	if err != nil || within.Empty() {
		return a, err
	}
	c := &route.Call{Op: r.opOf(q), Stage: gate.StageOfSelect(q), Query: within, CountOnly: q.Mode == kv.SelectCount}
	if err := r.fetch(ctx, c); err != nil {
		return a, err
	}
	if c.Status == kv.Incomplete {
		a.Next = c.Next
	} else if c.Status != kv.OK {
		return a, errInvalid.because("the table does not accept this range")
	}
	if q.Reverse {
		slices.Reverse(c.Rows)
	}
	a.Rows, a.Count = c.Rows, c.Count
	r.answersMu.Lock()
	defer r.answersMu.Unlock()
	r.last = a
	return a, nil
}

func (s *selection) rangeOf(q *kv.Select) (*kv.Range, error) {
	within := &kv.Range{Span: kv.Span{Lower: firstKeyOf(q.Slots.From), Upper: firstKeyOf(q.Slots.To)}}
	within.HashKey, within.Reverse = s.HashKey, s.Reverse
	within.HashKeys, within.SortKeys = s.HashKeys, s.SortKeys
	within.MaxRows, within.MaxBytes = q.MaxRows, q.MaxBytes
	within.MaxExamined, within.NoValues = examinedPerCall, q.NoValues
	switch {
	case s.HashKey != nil:
		within.Span = within.And(s.span())
	case s.EmptyHashKey:
		within.Unhashed = &q.SortKeys
	case len(s.SortKeyFrom)+len(s.SortKeyBelow) > 0:
		return nil, errInvalid.because("sort_key_from and sort_key_below need a hash_key until the upgrade is finalized")
	case len(s.SortKeyPrefix) > 0:
		within.SortKeys = kv.Filter{Match: kv.MatchPrefix, Pattern: s.SortKeyPrefix}
	}
	left := expr.Span{From: within.Lower, To: within.Upper}.And(q.Positions)
	within.Span = kv.Span{Lower: left.From, Upper: left.To}
	return within, nil
}

func firstKeyOf(slot uint32) []byte {
	if slot == key.SlotCount {
		return key.StoredEnd
	}
	return binary.BigEndian.AppendUint16(nil, uint16(slot))
}

// formerCursor returns the first of the keys that are left, after a checksum of that key and of the listing.
func (r *shardReader) formerCursor(left expr.Span) string {
	next := left.From
	if r.selected.Reverse { // left ends before a key, which this form cannot say
		next = r.last.Next
		i := slices.IndexFunc(r.last.Rows, func(row kv.Row) bool { return bytes.Compare(row.Key, left.To) < 0 })
		if i >= 0 {
			next = r.last.Rows[i].Key
		}
	}
	head := binary.BigEndian.AppendUint32(nil, r.checksum(next, r.selected.Reverse))
	return base64.RawURLEncoding.EncodeToString(append(head, next...))
}

// takeFormerCursor replaces a cursor of that form by the positions that are left.
func (r *request) takeFormerCursor(s *selection) {
	b, err := base64.RawURLEncoding.DecodeString(s.Cursor)
	if err != nil || len(b) < crc32.Size || binary.BigEndian.Uint32(b) != r.checksum(b[crc32.Size:], s.Reverse) {
		return
	}
	s.Cursor, s.Positions = "", expr.Span{From: b[crc32.Size:]}
	if s.Reverse {
		s.Positions = expr.Span{To: append(b[crc32.Size:], 0)}
	}
}

func (r *request) checksum(next []byte, reverse bool) uint32 {
	listing := fmt.Appendf(nil, "%q %q %t", r.table, next, reverse)
	for _, name := range listingParams {
		if r.params.has(name) {
			listing = fmt.Appendf(listing, " %s=%q", name, r.params[name])
		}
	}
	return crc32.ChecksumIEEE(listing)
}
