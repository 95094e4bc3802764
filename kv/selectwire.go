package kv

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// This file encodes and decodes a Select and its reply. See docs/formats/select.md.

// extendedPage is the bit of the encoded Obstacle byte that represents Selected.Extended.
const extendedPage = 0x80

func (q *Select) appendTo(dst []byte) []byte {
	dst = appendSlots(append(q.Want.appendTo(dst), byte(q.Mode)), q.Slots)
	dst = appendOpenSpan(appendOpenSpan(dst, expr.Span(q.SortKeys)), q.Positions)
	dst = appendBool(appendText(appendText(dst, q.Where.Encoded()), q.Fields.Encoded()), q.Reverse)
	dst = appendBool(appendBool(appendText(dst, []byte(q.Index)), q.MayScan), q.Settled)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, q.OlderThan), q.Chosen)
	if !q.Extended() {
		return dst
	}
	dst = appendBool(append(dst, byte(q.Turn)), q.Strict)
	dst = appendBool(dst, q.Scan)
	dst = appendShards(dst, q.Also)
	dst = appendText(appendText(dst, q.Order), q.Fold)
	if q.ParameterSteps != 0 || q.ForChange {
		dst = binary.AppendUvarint(dst, uint64(q.ParameterSteps))
	}
	if q.ForChange {
		dst = appendBool(dst, true)
	}
	return dst
}

// DecodeSelect decodes a Select that was encoded by AppendQuery. The result shares memory with b. Errors wrap
// ErrWire.
func DecodeSelect(b []byte) (*Select, error) {
	f := fieldsOf(b)
	kind, q := f.Byte(), f.selection()
	if kind != wireSelect || !f.OK() || f.Len() > 0 {
		return nil, fmt.Errorf("%w: query of %d bytes", ErrWire, len(b))
	}
	return q, nil
}

func (f *fields) selection() *Select {
	q := &Select{
		Want: f.want(), Mode: SelectMode(f.Byte()), Slots: f.slots(),
		SortKeys: SortKeys(f.openSpan()), Positions: f.openSpan(),
	}
	var badFilter, badPaths error
	q.Where, badFilter = expr.DecodeFilter(f.Field())
	q.Fields, badPaths = expr.DecodePaths(f.Field())
	q.Reverse = f.flag()
	q.Choice = Choice{
		Index: string(f.Field()), MayScan: f.flag(), Settled: f.flag(), OlderThan: f.Uint(), Chosen: f.Uint(),
	}
	extended := f.Len() > 0
	if extended {
		q.Hints = Hints{Turn: Turn(f.Byte()), Strict: f.flag(), Scan: f.flag(), Also: f.shards()}
		q.Order = f.optional()
		q.Fold = f.optional()
	}
	if f.Len() > 0 {
		q.ParameterSteps = expr.StepSet(f.UpTo(math.MaxUint32))
		q.ForChange = f.Len() > 0 && f.flag()
		f.failIf(q.ParameterSteps == 0 && !q.ForChange)
	}
	f.failIf(badFilter != nil || badPaths != nil || extended != q.Extended() || !q.valid())
	return q
}

func (q *Select) valid() bool {
	for _, slots := range q.Also {
		if !slots.Valid() {
			return false
		}
	}
	if (q.Mode == SelectMissing || q.Mode == SelectProgress) && q.Index == "" {
		return false
	}
	if q.Mode == SelectStale && (q.Index == "" || q.Where != nil || len(q.HashKey)+len(q.Also) > 0) {
		return false
	}
	if q.Where.ReadsClock() || expr.ReadsClock(q.Fields) { // the caller fixes the time, so that all shards and pages agree
		return false
	}
	if q.Mode == SelectFirsts && (q.Index != "" || !q.Settled || q.Chosen != 0 || len(q.Order)+len(q.Fold) > 0) {
		return false
	}
	return q.Mode < endOfSelectModes && q.Turn <= TurnFurther && q.Slots.Valid() && len(q.HashKey) <= key.MaxHashKeyLen
}

// optional reads a byte string, and returns nil if it is empty.
func (f *fields) optional() []byte {
	b := f.Field()
	if len(b) == 0 {
		return nil
	}
	return b
}

func appendShards(dst []byte, shards []key.Slots) []byte {
	dst = appendCount(dst, len(shards))
	for _, slots := range shards {
		dst = appendSlots(dst, slots)
	}
	return dst
}

func (f *fields) shards() (shards []key.Slots) {
	for range f.UpTo(MaxAlso) {
		shards = append(shards, f.slots())
	}
	return shards
}

func appendOpenSpan(dst []byte, s expr.Span) []byte {
	return appendBool(appendText(appendText(dst, s.From), s.To), s.To == nil)
}

func (f *fields) openSpan() expr.Span {
	s := expr.Span{From: f.Field(), To: f.Field()}
	endless := f.flag()
	if endless {
		s.To = nil
	} else if s.To == nil {
		s.To = []byte{}
	}
	return s
}

// AppendTo appends the encoding of s to dst.
func (s *Selected) AppendTo(dst []byte) []byte {
	obstacle := byte(s.Obstacle)
	if s.Extended {
		obstacle |= extendedPage
	}
	dst = appendText(append(appendSlots(dst, s.Shard), obstacle), []byte(s.Index))
	dst = binary.BigEndian.AppendUint32(binary.AppendUvarint(dst, s.IndexID), s.Built)
	dst = appendText(appendCount(appendCount(dst, s.Count), s.Examined), s.Next)
	if !s.Extended {
		return dst
	}
	dst = appendShards(append(dst, byte(s.Stop)), s.Also)
	return appendText(appendText(dst, []byte(s.Reason)), s.Ordering)
}

// CutSelected decodes a Selected from the start of b, and returns the remaining bytes. The result shares
// memory with b. Errors wrap ErrWire.
func CutSelected(b []byte) (s Selected, rest []byte, _ error) {
	f := fieldsOf(b)
	s = Selected{
		Shard: f.slots(), Obstacle: Obstacle(f.Byte()), Index: string(f.Field()), IndexID: f.Uint(), Built: f.u32(),
		Count: f.limit(), Examined: f.limit(), Next: f.Field(),
	}
	if s.Obstacle&extendedPage != 0 {
		s.Obstacle &^= extendedPage
		s.Extended = true
		s.Stop = Stop(f.Byte())
		s.Also = f.shards()
		s.Reason = string(f.Field())
		s.Ordering = f.optional()
	}
	if !f.OK() || !s.Shard.Valid() {
		return s, nil, fmt.Errorf("%w: page of %d bytes", ErrWire, len(b))
	}
	return s, f.Unread(), nil
}
