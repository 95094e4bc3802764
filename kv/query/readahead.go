package query

import (
	"context"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// An ordered scan only learns where the next page starts from the previous page, so on its own it would use a
// single CPU. However, hashing spreads records evenly over the slots. A long scan can therefore estimate how
// many slots fit in a page, request several such pieces from the shard concurrently, and join the replies. If
// a reply is incomplete, the replies after it are discarded.

const (
	// minCredit is the number of pages that a scan reads one at a time before it starts to read ahead, so that
	// short scans waste no work.
	minCredit = 4
	// discardCost is the credit that is deducted for a discarded reply. It limits the extra work on unevenly
	// distributed data to about one eighth.
	discardCost = 8
)

// readAhead holds the statistics from earlier pages that an ordered scan uses to read ahead.
type readAhead struct {
	pageRecords int // records examined by the last page that hit the work limit
	pieceSlots  int // number of slots expected to fit in a page
	matches     int // number of matches in the last reply
	credit      int // incremented for each reply that is used
}

// mayReadAhead reports whether the query is known to scan whole shards.
func (r *Run) mayReadAhead() bool {
	return r.planned && !r.byIndex() && r.hashSlots == nil
}

// askAhead is like Table.Ask for the next page of a scan, but may read ahead. The reply may then cover
// several pages.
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
	a, err := r.table.Ask(ctx, new(*q)) // Ask may modify its argument
	r.ahead.learn(q, &a)
	return a, err
}

// divide splits the first part of q's range into several requests, which share q's byte limit equally. It
// returns nil if the results of the extra requests might not be needed.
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

// join combines the replies to the sub-requests into which q was divided. It returns a single reply, and the
// number of replies that it used. It takes the replies in order, and stops after the first reply that does not
// cover its whole range. It also stops at an error, a shard split or the query's limit. A later, ordinary
// request handles those cases, so that they behave the same as without read-ahead.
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

// nextAfter returns the position at which q continues once the given sub-request has been read completely. It
// returns nil if nothing of q remains. The position consists of only a slot prefix, so it never equals the key
// of a record, and is valid for both forward and reverse reads.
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

// learn adjusts the number of slots that each later read-ahead request covers, based on a reply that the query
// has used. It aims for each request to fill three quarters of a page, and at most doubles the number of slots.
func (h *readAhead) learn(q *kv.Select, a *Answer) {
	h.credit++
	h.matches = a.Count
	slots := int(widthOf(slotsWithin(q.Slots, q.Positions)))
	if len(a.Next) > 0 {
		slots -= int(widthOf(slotsWithin(q.Slots, a.Left(q.Positions, q.Reverse))))
		h.pageRecords = 0 // a scan that fills its pages is limited by its consumer
		if a.Stop == kv.StopAtWork {
			h.pageRecords = a.Examined
		}
	}
	fitting := int64(slots) * int64(h.pageRecords) * 3 / 4 / int64(max(a.Examined, 1))
	h.pieceSlots = int(min(fitting, int64(2*max(slots, h.pieceSlots)), key.SlotCount))
}

// slotsWithin returns the part of slots that overlaps a span of stored keys.
func slotsWithin(slots key.Slots, positions expr.Span) key.Slots {
	positions = positions.And(spanOfSlots(slots))
	return kv.Span{Lower: positions.From, Upper: positions.To}.Slots()
}
