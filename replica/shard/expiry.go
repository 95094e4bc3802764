package shard

import "time"

// expiryPause is the minimum time between any entry and a later entry whose only purpose is to advance the
// shard's clock. Without it, a table whose records expire one after another would never become idle.
const expiryPause = 30 * time.Second

// PushClockForExpiry lets an idle shard reclaim the space of expired records. Compactions use the shard
// clock, which advances only with log entries, so the leader proposes an entry when that would make a
// compaction due. The method also resumes passes over deferred changes that have become due or were left
// unfinished by another leader. It is called about once a second, and does not block.
func (p *Shard) PushClockForExpiry() {
	p.rewriter.push()
	due := time.Duration(p.Storage().ExpiresIn) * time.Second
	if due > 0 && -p.ClockAhead() >= max(due, expiryPause) {
		p.PushClock(func(error) {}) // on failure, the next call retries
	}
}

// HashKeysExpire reports whether some hash key of the shard may have an expiry of its own, as a Redis hash can.
func (p *Shard) HashKeysExpire() bool { return p.machine.keysExpireMS.Load() > p.NowMS() }
