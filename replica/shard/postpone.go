package shard

import (
	"cmp"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
)

// postpone requeues a write that was skipped because its entry exceeded the memory budget. Later writes may
// overtake it, except those of its line. The first write of an entry is never skipped, which guarantees progress.
func (r *proposer) postpone(w write) {
	w.ticket.Followed = false
	if err := r.queue.put(w); err != nil {
		w.done(kv.Outcome{}, err)
	}
}

func isOrdered(w write) bool { return w.ticket.Line != nil }

// anyWaits reports whether a write is waiting, or one of the outcomes makes it wait. Waiting writes are proposed
// before the queue, so an ordered write that is postponed must then wait too.
func (r *proposer) anyWaits(outcomes []kv.Outcome) bool {
	return r.waiting.count.Load() > 0 || slices.ContainsFunc(outcomes, func(out kv.Outcome) bool { return out.Waits })
}

// restoreOrder sorts the postponed writes, and the rest of their lines, once ordered writes have been postponed.
// All other writes keep their places. The entry was a barrier, so no write leaves the queue until this has been done.
func (q *queue) restoreOrder() {
	q.mu.Lock()
	defer q.mu.Unlock()
	postponedLines := map[any]bool{}
	for w := range q.writes.All() {
		if w.rank != 0 && isOrdered(*w) {
			postponedLines[w.ticket.Line] = true
		}
	}
	var places []*write
	for w := range q.writes.All() {
		if w.rank != 0 || postponedLines[w.ticket.Line] {
			places = append(places, w)
		}
	}
	for i, w := range inRounds(places) {
		*places[i] = w
	}
}

// inRounds returns the first write of each line, then the second of each, and so on. Writes without a line are in the
// first round. Each round begins with its oldest write, so a short line waits for older ones only if their first
// writes fill an entry.
func inRounds(writes []*write) []write {
	const neverProposed = math.MaxUint64
	oldestFirst := slices.SortedStableFunc(slices.Values(writes), func(a, b *write) int {
		return cmp.Compare(cmp.Or(a.rank, neverProposed), cmp.Or(b.rank, neverProposed))
	})
	var rounds [][]write
	nextRound := map[any]int{}
	for _, w := range oldestFirst {
		round := nextRound[w.ticket.Line]
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], *w)
		if isOrdered(*w) {
			nextRound[w.ticket.Line]++
		}
	}
	return slices.Concat(rounds...)
}
