package query

import (
	"context"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// A scan in order learns from each page where the next begins, so it would use only one processor. But hashing spreads
// records evenly over the slots. A long search can therefore guess which slots fit into a page, ask its shard for
// several such pieces at once, and join the answers. It discards whatever follows a gap.

const (
	// minCredit is the number of pages that a scan reads one by one, so that short searches waste nothing.
	minCredit = 4
	// discardCost is the credit that a discarded answer costs. Uneven data thus adds about an eighth to the work.
	discardCost = 8
)

// readAhead is what a scan in order has learnt from its pages.
type readAhead struct {
	pageRecords int // that were examined for the last page that was ended by its work
	pieceSlots  int // that are expected to fit into a page
	matches     int // in the last answer
	credit      int // grows by one for each answer that is used
}

// mayReadAhead reports whether the query is known to scan whole shards.
func (r *Run) mayReadAhead() bool {
	return r.planned && !r.byIndex() && r.hashSlots == nil
}

// askAhead is Table.Ask for the next page of a scan. Its answer may cover several pages.
func (r *Run) askAhead(ctx context.Context, q *kv.Select) (Answer, error) {
	if pieces := r.ahead.divide(q); len(pieces) > 1 {
		answers, errs := askAll(ctx, r.table.Ask, pieces)
		if errs[0] != nil {
			return Answer{}, errs[0]
		}
		joined, used := r.ahead.join(q, pieces, answers, errs)
		r.ahead.credit -= discardCost * (len(pieces) - used)
		if used > 0 {
			return joined, nil
		}
	}
	a, err := r.table.Ask(ctx, new(*q)) // Ask may change its copy
	r.ahead.learn(q, &a)
	return a, err
}

// divide returns requests for the first pieces of q, which share its memory, or nil if they might not be needed.
func (h *readAhead) divide(q *kv.Select) (pieces []kv.Select) {
	nearLimit := q.MaxRows > 0 && minScans*h.matches >= q.MaxRows
	if h.credit < minCredit || h.pieceSlots == 0 || nearLimit {
		return nil
	}
	piece := *q
	piece.MaxBytes = max(q.MaxBytes/minScans, 1)
	for left := slotsWithin(q.Slots, q.Positions); left.Valid() && len(pieces) < minScans; {
		slots, width := left, min(uint32(h.pieceSlots), widthOf(left))
		if q.Reverse {
			left.To -= width
			slots.From = left.To
		} else {
			left.From += width
			slots.To = left.From
		}
		piece.Positions = q.Positions.And(spanOfSlots(slots))
		piece.Strict = len(pieces) > 0
		pieces = append(pieces, piece)
	}
	return pieces
}

// join makes one answer to q of as many answers as follow each other without a gap. Errors, splits and the end of the
// query's page are left to an ordinary request, so they have the same results as without reading ahead.
func (h *readAhead) join(q *kv.Select, pieces []kv.Select, answers []Answer, errs []error) (joined Answer, used int) {
	for i := range pieces {
		piece, a := &pieces[i], answers[i]
		sameShard := a.Table == answers[0].Table && a.Shard.To >= q.Slots.To
		reachesLimit := q.MaxRows > 0 && joined.Count+a.Count >= q.MaxRows
		if errs[i] != nil || a.Check(piece) != nil || !sameShard || reachesLimit {
			return joined, i
		}
		h.learn(piece, &a)
		joined.Rows = append(joined.Rows, a.Rows...)
		a.Count += joined.Count
		a.Examined += joined.Examined
		joined.Selected, joined.Table = a.Selected, a.Table
		if len(a.Next) > 0 {
			return joined, i + 1
		}
		joined.Next = nextAfter(piece, q)
	}
	return joined, len(pieces)
}

// nextAfter returns where q goes on after a whole piece, or nil at its end. That is a bare slot, which is the key of no
// record, so it serves both directions.
func nextAfter(piece, q *kv.Select) []byte {
	done, all := slotsWithin(q.Slots, piece.Positions), slotsWithin(q.Slots, q.Positions)
	switch {
	case q.Reverse && done.From > all.From:
		return piece.Positions.From
	case !q.Reverse && done.To < all.To:
		return piece.Positions.To
	}
	return nil
}

// learn sizes the next pieces by an answer that is used. They aim at three quarters of a page, and at most double.
func (h *readAhead) learn(q *kv.Select, a *Answer) {
	h.credit++
	h.matches = a.Count
	slots := int(widthOf(slotsWithin(q.Slots, q.Positions)))
	if len(a.Next) > 0 {
		slots -= int(widthOf(slotsWithin(q.Slots, a.Left(q.Positions, q.Reverse))))
		h.pageRecords = 0 // a scan that fills its pages is limited by its reader
		if a.Stop == kv.StopAtWork {
			h.pageRecords = a.Examined
		}
	}
	fitting := int64(slots) * int64(h.pageRecords) * 3 / 4 / int64(max(a.Examined, 1))
	h.pieceSlots = int(min(fitting, int64(2*max(slots, h.pieceSlots)), key.SlotCount))
}

// slotsWithin returns those of the slots that a span of stored keys touches.
func slotsWithin(slots key.Slots, positions expr.Span) key.Slots {
	positions = positions.And(spanOfSlots(slots))
	return kv.Span{Lower: positions.From, Upper: positions.To}.Slots()
}
