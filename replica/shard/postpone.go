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
// The leader proposes a write without evaluating it. Only apply discovers that the write's hash key is
// locked, or that earlier writes have used up one of the entry's budgets. Apply cannot block, because the
// entry that releases the lock comes later in the same log. It therefore sends the write back, and the leader
// proposes it again:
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
// A write passes admission control once, in put. Outside rounds, a single write bypasses an empty queue. When
// a write first leaves the queue, it is assigned a rank, which defines its order from then on.
//
// The two return paths differ in which writes may overtake:
//
//   - A write waits (kv.Outcome.Waits) for a lock or a deferred rule, or because its entry has reached the
//     limit on old values or index entries. Once unblocked, waiting writes are proposed in rank order and
//     ahead of the queue, so they keep their order within their hash key.
//   - A write is postponed (kv.Outcome.Postponed) if its entry has used too much memory. It moves to the end
//     of the queue, so that expensive writes do not delay the others and remain subject to the engine's back
//     pressure.
//
// Several entries are normally in flight, so a later entry could overtake the writes that an earlier entry
// sends back or unblocks. Where this matters, the earlier entry is a barrier: nothing else is proposed until
// each of its writes has been answered or sent back. needsBarrier lists the cases. Within an entry,
// placeUnlocks serves the same purpose. A barrier is lifted early if its term ends or its entry times out,
// although the entry may still be applied. In that case only lines are guaranteed to keep their order.
//
// A line (overload.Ticket.Line) is a sequence of writes to one record, such as the rows of a batch. Its
// writes are called ordered. Some of them may be rejected, but the others take effect in order, on both
// paths:
//
//   - Every entry that contains an ordered write is a barrier.
//   - restoreOrder moves postponed writes ahead of the rest of their line.
//   - While any write is waiting, an ordered write waits instead of being postponed; see anyWaits.
//   - A write never overtakes a waiting write of the same line; see inTurn and takeFree.
//   - An ordered write is rejected if an entry of an earlier term sends it back.
//
// An admitted write can fail at each stage:
//
//	queue      its deadline is too near                              overload.ErrLate
//	           the term ends                                         kv.ErrNotLeader
//	waiting    it times out, or maxWaiters is reached                see obstacle
//	           this replica is no longer the leader                  kv.ErrNotLeader
//	in flight  raft rejects the entry                                see proposeError
//	           another entry is committed at its index               kv.ErrNotLeader
//	           unknown outcome, or Options.proposalTimeout passes    kv.ErrTimeout
//
// When a term ends, the next leader may still commit the entries in flight. They stop counting against the
// window, and complete as above within Options.uncertainTimeout.

// needsBarrier reports whether an entry must be answered before anything else is proposed.
func (r *proposer) needsBarrier(f *flight, details command.Details) bool {
	for i := range f.writes {
		w := &f.writes[i]
		switch {
		case w.kind == command.KindRewrite, unlocks(w.op): // the waiting writes that it unblocks must go next
			return true
		case isOrdered(*w): // if it is sent back, the rest of its line must not be in the log yet
			return true
		case f.resumed && takesLocks(w.op): // until its lock is visible, other waiting writes would only be sent back again
			return true
		}
	}
	// Apply may send back any write except the first, if the entry exceeds its limit on old values or index
	// entries.
	return (details&command.OldValues != 0 && len(f.writes) > 1) || r.indexesNeedBarrier(f.writes)
}

// postpone requeues a write that was skipped because its log entry exceeded the memory budget. Later writes may
// overtake it, unless they belong to the same ordered sequence (overload.Ticket.Line). The first write of an
// entry is never skipped, which guarantees progress.
func (r *proposer) postpone(w write) {
	w.ticket.Followed = false
	if err := r.queue.put(w); err != nil {
		w.done(kv.Outcome{}, err)
	}
}

func isOrdered(w write) bool { return w.ticket.Line != nil }

// anyWaits reports whether the waiting list contains any write, or one of the outcomes will add a write to that
// list. Writes on the waiting list are proposed ahead of the queue. If the result is true, a write that must
// keep its order therefore has to join the waiting list instead of returning to the queue.
func (r *proposer) anyWaits(outcomes []kv.Outcome) bool {
	return r.waiting.count.Load() > 0 || slices.ContainsFunc(outcomes, func(out kv.Outcome) bool { return out.Waits })
}

// restoreOrder reorders the queue after writes have been postponed from a log entry. It sorts the postponed
// writes, together with any queued writes that belong to the same ordered sequences (overload.Ticket.Line). All
// other writes keep their positions.
//
// No write can leave the queue before the order is restored, because nothing else is proposed until that log
// entry has completed.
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

// interleave merges several lines of writes in round-robin order. A line is a sequence of writes that must stay
// in order. The result has the first write of each line, then the second write of each line, and so on. Writes
// without a line belong to the first round. Each round is ordered oldest first, so a short line waits for older
// lines only if their first writes fill a whole log entry.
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
