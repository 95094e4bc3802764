package shard

import (
	"math"
	"time"
)

// The writes of a client's batch arrive one by one, and all but the last are marked as followed. If the first ones were
// proposed at once, the others would wait for that entry, and then for callers who cannot return before the whole batch
// is answered. So a batch counts as one caller, and followed writes stay in the queue until a write without the mark
// comes. The last one may have been refused or lost, so they stay for maxLinger at most.

func countFollowed(writes []write) (n int) {
	for i := range writes {
		if writes[i].ticket.Followed {
			n++
		}
	}
	return n
}

// batchLingers reports whether the queued writes are to wait for the rest of their batch. If so, it arranges for run
// to be woken.
func (r *proposer) batchLingers() bool {
	if r.queue.followed.Load() == 0 {
		return false
	}
	left := r.queue.batchMayStay()
	if left > 0 {
		r.linger.Reset(left)
	}
	return left > 0
}

// batchMayStay returns for how much longer the queued writes may wait, which is 0 unless all of them are followed. In
// that case only a write without the mark wakes the proposer.
func (q *queue) batchMayStay() time.Duration {
	now := q.now()
	q.mu.Lock()
	defer q.mu.Unlock()
	n := q.writes.Len()
	if n == 0 || n > int(q.followed.Load()) {
		return 0
	}
	_, since := q.writes.Peek()
	q.wanted = math.MaxInt
	return maxLinger - now.Sub(since)
}
