package shard

import "time"

// expiryPause is the least time between an entry and the next that only moves the clock. A table whose
// records expire one after the other would otherwise never rest.
const expiryPause = 30 * time.Second

// PushClockForExpiry lets an idle shard give back the space of expired records. Compactions go by the
// shard clock, which only entries move, so the leader adds one when that would make a compaction due.
// It also takes up the passes over deferred changes that have become due, or were left by another leader.
// It is called about once a second, and does not wait.
func (p *Shard) PushClockForExpiry() {
	p.rewriter.push()
	due := time.Duration(p.Storage().ExpiresIn) * time.Second
	if due > 0 && -p.ClockAhead() >= max(due, expiryPause) {
		p.PushClock(func(error) {}) // the next call tries again
	}
}
