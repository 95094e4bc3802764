package shard

import (
	"cmp"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// The path of a write through the proposer
//
// The leader proposes a write without evaluating it. Only apply finds out that its hash key is locked, or that the
// writes before it have used up a budget of their entry. Apply cannot pause, since the entry that unlocks comes later
// in the same log. So it turns the write back, and the leader proposes it again:
//
//	          ┌─────────────── postponed ───────────────┐
//	          ▼                                         │
//	put ─► queue ─────────────► in flight ─────────► apply ─► outcome
//	          │                   ▲   │                 │
//	          │ inTurn    resumed │   └─► error         │
//	          └─────► waiting ────┘                     │
//	                     ▲                              │
//	                     └─────────── waits ────────────┘
//
// A write is admitted once, by put. Outside rounds, a lone one skips the empty queue. When a write first leaves the
// queue it gets a rank, which records its order from then on.
//
// The two routes back differ in who may overtake:
//
//   - A write waits (kv.Outcome.Waits) for a lock, for a deferred rule, or because its entry has enough old values or
//     index entries. Once free, waiting writes are proposed by rank and before the queue. So they keep their order
//     within their hash key.
//   - A write is postponed (kv.Outcome.Postponed) if its entry has used too much memory. It goes to the end of the
//     queue, so that costly writes do not hold up the others, and still feel the engine's back pressure.
//
// Several entries are normally in flight, and a later one would overtake the writes that an earlier one turns back
// or sets free. Where that matters, the earlier entry is a barrier: nothing is proposed until each of its writes has
// been answered or has taken its route back. needsBarrier lists the reasons. Within an entry, placeUnlocks does the
// same job. A barrier ends early when its term ends or its entry is given up, although that entry may still be
// applied. Then only lines are sure to keep their order.
//
// A line (overload.Ticket.Line) is a series of writes to one record, such as the rows of a batch. Its writes are
// called ordered. Some may be refused, but the others take effect in their order, on both routes:
//
//   - Every entry with an ordered write is a barrier.
//   - restoreOrder puts postponed writes in front of the rest of their line.
//   - While any write waits, an ordered one waits instead of being postponed; see anyWaits.
//   - A write stays behind a waiting one of its line; see inTurn and takeFree.
//   - An ordered write that an entry of a former term turns back is refused.
//
// A write that has been admitted can fail in each place:
//
//	queue      its deadline is too near                              overload.ErrLate
//	           the term ends                                         kv.ErrNotLeader
//	waiting    its time is up, or maxWaiters are there               see obstacle
//	           this replica no longer leads                          kv.ErrNotLeader
//	in flight  raft does not take the entry                          see proposeError
//	           another entry is committed in its place               kv.ErrNotLeader
//	           raft cannot tell, or Options.proposalTimeout passes   kv.ErrTimeout
//
// When a term ends, the next leader may still commit the entries in flight. They leave the window, and end as above
// within Options.uncertainTimeout.

// needsBarrier reports whether nothing may be proposed behind an entry until it has been answered.
func (r *proposer) needsBarrier(f *flight, details command.Details) bool {
	for i := range f.writes {
		w := &f.writes[i]
		switch {
		case w.kind == command.KindRewrite, unlocks(w.op): // the waiting writes that it sets free go next
			return true
		case isOrdered(*w): // if it is turned back, the rest of its line must not be in the log yet
			return true
		case f.resumed && takesLocks(w.op): // until its lock shows, other waiting writes would be proposed in vain
			return true
		}
	}
	// Apply may turn back any write but the first, for its old values or its index entries.
	return (details&command.OldValues != 0 && len(f.writes) > 1) || r.indexesNeedBarrier(f.writes)
}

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
	for i, w := range interleave(places) {
		*places[i] = w
	}
}

// interleave returns the first write of each line, then the second of each, and so on. Writes without a line are in
// the first round. Each round begins with its oldest write, so a short line waits for older ones only if their first
// writes fill an entry.
func interleave(writes []*write) []write {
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
