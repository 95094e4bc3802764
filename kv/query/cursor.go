package query

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// This file converts between the state of a Run and a Token.

const (
	// minRowsToSave is the number of non-matching records that a shard must have examined for the cursor to save
	// its progress. Less work is cheap to repeat.
	minRowsToSave = 256
	// maxProgressBytes limits the size of the saved progress, so that a cursor fits in a URL.
	maxProgressBytes = 4 << 10
	// sortedIndex is the value of Token.Index for a top-N sort, whose bound is a rank. It cannot collide with
	// an index ID, because those are odd.
	sortedIndex = 2
	// sealKeyTimeout limits how long a page waits for the cursor encryption key if the meta servers are
	// unavailable.
	sealKeyTimeout = 500 * time.Millisecond
	// maxSetbacks is how many times a query may lose its saved progress at the same bound and still return an
	// empty page. The election of a new meta leader can change the encryption key twice.
	maxSetbacks = 2
)

// above returns the smallest position that is greater than the given position.
func above(position []byte) []byte { return append(slices.Clip(position), 0) }

// fromBound converts the bound stored in a cursor into the range of positions that the query has yet to read. An
// empty bound means that nothing has been read yet.
func fromBound(bound []byte, reverse bool) expr.Span {
	if reverse && len(bound) > 0 {
		return expr.Span{To: bound}
	}
	return expr.Span{From: bound}
}

// boundOf is the inverse of fromBound.
func boundOf(left expr.Span, reverse bool) []byte {
	if reverse {
		return left.To
	}
	return left.From
}

// startingAt returns the range that consists of position and everything after it in the direction of the
// read.
func startingAt(position []byte, reverse bool) expr.Span {
	if reverse {
		return expr.Span{To: above(position)}
	}
	return expr.Span{From: bytes.Clone(position)}
}

// startingAfter returns the range of everything after position in the direction of the read.
func startingAfter(position []byte, reverse bool) expr.Span {
	if reverse {
		return expr.Span{To: bytes.Clone(position)}
	}
	return expr.Span{From: above(position)}
}

// identify encodes the parts of the query that must be the same when it is resumed from a cursor. Cursors
// issued by the last release depend on these exact bytes.
func (r *Run) identify() []byte {
	q := &r.request
	selection, _ := kv.AppendQuery([]byte(r.table.Name), &kv.Select{ // encoding a Select cannot fail
		SortKeys: q.SortKeys, Where: q.Where, Reverse: q.Reverse,
		Choice: kv.Choice{Index: q.Index}, Want: kv.Want{HashKey: q.HashKey},
	})
	if r.options.Parts > 1 {
		selection = fmt.Appendf(selection, "part %d/%d", r.options.Part, r.options.Parts)
	}
	if r.firsts {
		selection = append(selection, byte(kv.SelectFirsts))
	}
	return append(selection, r.order.encode()...)
}

// cursor returns the cursor from which the query can be resumed. paused is true if the page ended because of
// the timeout, and not at a record.
func (r *Run) cursor(ctx context.Context, paused bool) string {
	q := &r.request
	t := Token{Origin: r.origin(), Index: q.Chosen, Bound: r.token.Bound, Note: r.table.Note}
	switch {
	case r.ordering.has(needsSort) && r.order.paths == nil: // ranks are stored keys, so no index is needed
		t.Index, t.Bound = 0, boundOf(r.order.ranks, q.Reverse)
	case r.ordering.has(needsSort):
		t.Index, t.Bound = sortedIndex, boundOf(r.order.ranks, q.Reverse)
	case r.last != nil && r.firsts:
		t.Bound = boundOf(AfterHashKey(r.last, q.Reverse), q.Reverse)
	case r.last != nil:
		t.Bound = boundOf(startingAfter(r.last, q.Reverse), q.Reverse)
	}
	if bytes.Equal(t.Bound, r.token.Bound) {
		t.Setbacks = r.token.Setbacks
	}
	var floor []byte
	if paused {
		_, floor = r.earliestStream()
	}
	progress := r.encodeProgress(paused)
	if paused || progress != nil {
		t.Sealed = seal(r.sealKey(ctx, false), append(appendField(nil, floor), progress...))
	}
	return t.Encode(r.pagedSelection())
}

// pagedSelection returns the selection for the cursors of pages, which also tells by which rule their bound is ranked.
func (r *Run) pagedSelection() []byte {
	if r.order == nil || !r.order.exact {
		return r.selection
	}
	return append(slices.Clip(r.selection), "exact"...)
}

// cursorAt returns a cursor that resumes the query at the given stored key bound, without an index.
func (r *Run) cursorAt(bound []byte) string {
	return Token{Origin: r.origin(), Bound: bound, Note: r.table.Note}.Encode(r.selection)
}

// encodeProgress encodes how far each stream has read, for storage in the cursor. It normally omits streams that
// have skipped only a few non-matching rows, because that work is cheap to repeat. The paused argument is true
// if the page timed out, in which case those streams are included too.
func (r *Run) encodeProgress(paused bool) (progress []byte) {
	if !r.byIndex() || r.ordering.has(needsSort) {
		return nil
	}
	for _, s := range r.streams {
		if s.unmatchedRows == 0 || (s.unmatchedRows < minRowsToSave && !paused) {
			continue
		}
		var left expr.Span
		if len(s.rows) > 0 {
			left = startingAt(r.placeOf(&s.rows[0]), r.request.Reverse)
		} else if !s.ended {
			left = s.left
		}
		longer := appendField(appendFlag(progress, s.exhausted()), boundOf(left, r.request.Reverse))
		longer = binary.AppendUvarint(longer, uint64(len(s.slots)))
		for _, slots := range s.slots {
			longer = appendSlots(longer, slots)
		}
		if len(longer) <= maxProgressBytes {
			progress = longer
		}
	}
	return progress
}

// resume applies the parts of a cursor that can be decoded without any information about the table.
func (r *Run) resume(text string) (err error) {
	r.token, err = DecodeToken(text, r.selection)
	if err != nil && r.order != nil {
		r.order.exact = true
		r.token, err = DecodeToken(text, r.pagedSelection())
	}
	q := &r.request
	left := fromBound(r.token.Bound, q.Reverse)
	switch {
	case err != nil:
		return err
	case r.token.Index == sortedIndex && r.order != nil:
		r.order.ranks, r.order.mustSort = left, true
	case r.options.NoIndex && r.token.Index != 0:
		return ErrToken
	default:
		q.Settled, q.Chosen = true, r.token.Index
		q.Positions = q.Positions.And(left)
	}
	return nil
}

func (r *Run) origin() Origin {
	if !r.readsClock {
		return OriginOf(r.description.Number, 0)
	}
	return OriginOf(r.description.Number, r.now.UnixNano())
}

func (r *Run) checkTable() error {
	if !r.token.Admits(r.description.Number) {
		return refuse(ErrTableChanged, "the cursor belongs to another table that had this name; restart the query")
	}
	return nil
}

func (r *Run) sealKey(ctx context.Context, fresh bool) []byte {
	key := binary.BigEndian.AppendUint64(nil, uint64(r.description.Number))
	if r.table.SealKey == nil {
		return key
	}
	ctx, cancel := context.WithTimeout(ctx, sealKeyTimeout)
	defer cancel()
	return append(key, r.table.SealKey(ctx, fresh)...)
}

// resumeProgress applies the encrypted part of the cursor. If that part was encrypted with a different key,
// the query resumes after its last returned record, and repeats any work beyond that record.
func (r *Run) resumeProgress(ctx context.Context) error {
	if len(r.token.Sealed) == 0 {
		return nil
	}
	plain, ok := unseal(r.sealKey(ctx, false), r.token.Sealed)
	if !ok {
		plain, ok = unseal(r.sealKey(ctx, true), r.token.Sealed)
	}
	if !ok {
		r.token.Setbacks++
		return nil
	}
	q, c := &r.request, cursor.New(plain, ErrToken)
	q.Positions = q.Positions.And(fromBound(c.Field(), q.Reverse))
	for c.Len() > 0 {
		s := shardStream{ended: readFlag(&c), left: q.Positions.And(fromBound(c.Field(), q.Reverse)),
			unmatchedRows: minRowsToSave}
		for range c.Count(2) {
			slots := readSlots(&c)
			ok = ok && slots.Valid() && overlap(slots, q.Slots) == slots
			s.slots = append(s.slots, slots)
		}
		r.progress = append(r.progress, s)
	}
	if !ok || !c.OK() {
		return &Refusal{ErrInvalid, ErrToken}
	}
	return nil
}

// needsRecord reports whether the current page must keep reading until it has at least one record to return.
//
// A cursor stores any progress beyond the last returned record in encrypted form, and a Run with a different
// encryption key has to discard that progress. If successive pages use different keys, the query might therefore
// never advance. needsRecord prevents this once the progress has been discarded more than maxSetbacks times.
func (r *Run) needsRecord() bool { return r.token.Setbacks > maxSetbacks && r.last == nil }
