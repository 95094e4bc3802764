package read

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// This file decides when a walk's page is full, and at which position it ends.

// work returns the walk's total cost so far, across all its shards.
func (w *walk) work() (sum kv.Work) {
	for _, s := range w.shards {
		sum.Rows += s.work.Rows
		sum.Lookups += s.work.Lookups
		sum.Bytes += s.work.Bytes
		sum.Filtered += s.work.Filtered
	}
	return sum
}

// checkBudget records whether the walk has run out of work budget or time. It is called before each request
// for more rows from the engine.
func (w *walk) checkBudget() {
	work := w.work()
	switch {
	case reached(w.maxCost, work.Cost()), reached(w.maxRead, work.Bytes):
		w.spent = kv.StopAtWork
	case w.timer.late() && (w.metLive || w.continues != byLastRecord):
		w.spent = kv.StopAtTime
	}
}

// forgive raises the walk's budget by the work that it has done since the given total.
func (w *walk) forgive(since kv.Work) {
	work := w.work()
	w.maxCost += work.Cost() - since.Cost()
	if w.maxRead > 0 {
		w.maxRead += work.Bytes - since.Bytes
	}
}

func (w *walk) full() bool {
	return w.spent != kv.StopAtEnd || reached(w.maxExamined, w.examined) || w.out.full()
}

// reason returns the reason why the page is full. The request's limits take precedence over the time limit.
func (w *walk) reason() kv.Stop {
	switch {
	case reached(w.want.MaxRows, w.taken):
		return kv.StopAtRows
	case w.out.full():
		return kv.StopAtBytes
	case reached(w.maxExamined, w.examined):
		return kv.StopAtWork
	}
	return w.spent
}

// endBefore ends a full page of results just before w.batch[i], and records the position at which the next page
// starts. It returns false, and does not end the page, if the client would be unable to resume from there.
func (w *walk) endBefore(i int) bool {
	c := &w.batch[i]
	switch {
	case c.tied:
	case w.continues == bySlot:
		w.next = w.slotBegunBy(i)
	case !w.conceals || !w.hides(c):
		w.next = bytes.Clone(c.rank())
	case len(w.shown) > 0 && !w.reverse:
		w.next = above(w.shown)
	default:
		w.next = w.slotBegunBy(i) // a slot boundary reveals no key
		if w.next == nil && w.overdue {
			w.next = bytes.Clone(c.rank())
			w.nextIsHidden = true
		}
	}
	if w.next == nil {
		return false
	}
	w.stop = w.reason()
	return true
}

// slotBegunBy returns the slot of candidate i if it is the first record of a new slot in a forward walk over
// records. Otherwise it returns nil.
func (w *walk) slotBegunBy(i int) []byte {
	c, previous := &w.batch[i], w.last
	if i > 0 {
		previous = w.batch[i-1].position
	}
	isEntry := len(c.position) != len(c.stored)
	if w.reverse || isEntry || len(previous) == 0 || bytes.HasPrefix(previous, c.stored[:key.SlotLen]) {
		return nil
	}
	return bytes.Clone(c.stored[:key.SlotLen])
}

// hides reports whether the caller is not allowed to see the candidate's key.
func (w *walk) hides(c *candidate) bool {
	w.out.rec.Value = nil
	return !w.shows(c.stored, &w.out.rec)
}
