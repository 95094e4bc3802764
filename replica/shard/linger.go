package shard

import (
	"math"
	"time"
)

// lingers reports whether the queued writes should stay in the queue for now. They stay if they all only release
// transaction locks (see rolls.go), or are waiting for the rest of their batch (see followed.go). In that case,
// lingers sets a timer that wakes proposer.run.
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

// mayStay returns how much longer the queued writes may wait before they are proposed. It also sets the
// condition under which a new write ends the wait early.
func (q *queue) mayStay(rollsMayStay bool) time.Duration {
	now := q.now()
	q.mu.Lock()
	defer q.mu.Unlock()
	switch n := q.writes.Len(); {
	case n == 0:
		return 0
	case rollsMayStay && n < worthwhile && n <= int(q.rolls.Load()):
		q.wanted = n + 1 // wake on the next write
	case n <= int(q.followed.Load()):
		q.wanted = math.MaxInt // wake only on a write that is not marked Followed
	default:
		return 0
	}
	_, since := q.writes.Peek()
	return maxLinger - now.Sub(since)
}
