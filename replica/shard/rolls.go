package shard

import (
	"slices"

	"github.com/arionkv/arion/kv"
)

// A roll, which releases a transaction's lock, is submitted after the transaction has been answered, so
// usually nothing waits for it. In a separate entry it would cost a sync on every replica, and delay the
// client's next transaction by that long. A roll therefore stays in the queue until another write arrives, a
// read or write waits for a lock, or maxLinger has passed.

func isRoll(w write) bool {
	s, ok := w.op.(*kv.KeyStep)
	return ok && s.Do.Rolls()
}

func countRolls(writes []write) (n int) {
	for i := range writes {
		if isRoll(writes[i]) {
			n++
		}
	}
	return n
}

// callersAmong returns the number of callers whose next writes the proposer should wait for. The arguments
// describe the previous entry: its total number of writes, and how many of them were rolls, which release
// transaction locks. If there is only one caller, the rolls are ignored, so that the caller is not delayed by
// its own rolls. With several callers, each roll represents a caller whose transaction has just completed.
func callersAmong(writes, rolls int) int {
	if others := writes - rolls; others <= 1 {
		return others
	}
	return writes
}

// hurryRolls makes the proposer propose queued rolls immediately, because a read is waiting for a lock.
func (r *proposer) hurryRolls() {
	if !r.readWaits.Swap(true) {
		r.queue.signal()
	}
}

// nothingAhead reports whether all writes proposed so far have been answered. It checks the states in the
// order in which a write passes through them, so that no write is missed.
func (r *proposer) nothingAhead() bool {
	r.mu.Lock()
	landed := len(r.flights) == 0
	r.mu.Unlock()
	return landed && !r.answering.Load() && r.waiting.count.Load() == 0
}

// placeUnlocks moves the writes that release locks to the end of an entry. Otherwise the entry's other writes
// could overtake earlier writes that were blocked by those locks and must be proposed again. If no earlier write
// is outstanding, rolls (see isRoll) are moved to the front instead, so that the entry's other writes are not
// blocked by the locks.
func (r *proposer) placeUnlocks(writes []write) {
	rollsFirst := r.nothingAhead()
	place := func(w write) int {
		switch {
		case rollsFirst && isRoll(w):
			return -1
		case unlocks(w.op):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(writes, func(a, b write) int { return place(a) - place(b) })
}
