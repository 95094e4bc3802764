package shard

import (
	"math"
	"time"
)

// lingers reports whether the queued writes are to stay there for now, because they are only rolls (see rolls.go), or
// wait for the rest of their batch (see followed.go). If so, it arranges for run to be woken.
func (r *proposer) lingers() bool {
	rollsMayStay := r.queue.rolls.Load() > 0 && !r.readWaits.Load() && r.waiting.count.Load() == 0
	if !rollsMayStay && r.queue.followed.Load() == 0 {
		return false
	}
	left := r.queue.mayStay(rollsMayStay)
	if left > 0 {
		r.linger.Reset(left)
	}
	return left > 0
}

// mayStay returns for how much longer the queued writes may wait, and sets which write wakes the proposer before that.
func (q *queue) mayStay(rollsMayStay bool) time.Duration {
	now := q.now()
	q.mu.Lock()
	defer q.mu.Unlock()
	switch n := q.writes.Len(); {
	case n == 0:
		return 0
	case rollsMayStay && n < worthwhile && n <= int(q.rolls.Load()):
		q.wanted = n + 1 // the next write
	case n <= int(q.followed.Load()):
		q.wanted = math.MaxInt // only a write that is not followed
	default:
		return 0
	}
	_, since := q.writes.Peek()
	return maxLinger - now.Sub(since)
}
