package shard

import (
	"cmp"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
)

// postpone requeues a write that was skipped because its entry exceeded the memory budget. Later
// writes may overtake it. The first write of an entry is never skipped, which guarantees progress.
func (r *proposer) postpone(w write) {
	w.ticket.Followed = false
	if err := r.queue.put(w); err != nil {
		w.done(kv.Outcome{}, err)
	}
}

func isOrdered(w write) bool { return w.ticket.Ordered }

// anyWaits reports whether some write waits, or is about to by these outcomes. It will be proposed in front of the
// queue, so an ordered write that is postponed must wait with it.
func (r *proposer) anyWaits(outcomes []kv.Outcome) bool {
	return r.waiting.count.Load() > 0 || slices.ContainsFunc(outcomes, func(out kv.Outcome) bool { return out.Waits })
}

// restoreOrder sorts the ordered writes after some of them have been postponed. They only exchange places with each
// other, so no other write waits longer. Their entry is a barrier: no write leaves the queue until this has been done.
func (q *queue) restoreOrder() {
	q.mu.Lock()
	defer q.mu.Unlock()
	var places []*write
	var ordered []write
	for w := range q.writes.All() {
		if isOrdered(*w) {
			places = append(places, w)
			ordered = append(ordered, *w)
		}
	}
	const neverProposed = math.MaxUint64
	slices.SortStableFunc(ordered, func(a, b write) int {
		return cmp.Compare(cmp.Or(a.rank, neverProposed), cmp.Or(b.rank, neverProposed))
	})
	for i, place := range places {
		*place = ordered[i]
	}
}
