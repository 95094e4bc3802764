package shard

import (
	"slices"

	"github.com/arionkv/arion/kv"
)

// A roll comes after its transaction has been answered, so usually nobody waits for it. In an entry of its own it
// would cost a sync on each replica, and hold up the client's next transaction for as long. So it stays in the queue
// until another write comes, a read or a write waits for a lock, or maxLinger has passed.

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

// callersAmong returns the number of callers that an entry should wait for after so many writes. A lone caller must not
// wait because of its own rolls. Among several, each roll stands for one whose transaction has just been answered.
func callersAmong(writes, rolls int) int {
	if others := writes - rolls; others <= 1 {
		return others
	}
	return writes
}

// hurryRolls says that a read waits for a lock.
func (r *proposer) hurryRolls() {
	if !r.readWaits.Swap(true) {
		r.queue.signal()
	}
}

// nothingAhead reports whether all writes that were proposed so far have their answers. The order of the tests is that
// in which a write passes these states.
func (r *proposer) nothingAhead() bool {
	r.mu.Lock()
	landed := len(r.flights) == 0
	r.mu.Unlock()
	return landed && !r.answering.Load() && r.waiting.count.Load() == 0
}

// placeUnlocks moves the writes of an entry that unlock behind the others, which would otherwise overtake earlier
// writes that apply has turned back. If there can be none, the rolls go first, so that the others need not wait.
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
