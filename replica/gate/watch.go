package gate

import (
	"bytes"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// Below release.StampedRules, the fields of a large hash get new versions while a change of its expiry is
// being added to the change feed. A fingerprint taken during that time would later fail its check even though
// nobody had written. A read of just the fingerprint, as for Redis's WATCH, therefore waits for the feed to
// catch up, like a write. If that takes too long, the read proceeds anyway.

// defaultFeedTimeout is the maximum time that a fingerprint read waits for the change feed. A read with a
// deadline spends at most half of its timeout waiting.
const defaultFeedTimeout = 3 * time.Second

var fingerprintOps = object.AppendOp(nil, object.Fingerprint, 0, 0)

// awaitsFeed reports whether the read cannot run now, usually because it must wait for the change feed. If
// so, the caller must not use the Pass any more.
func (p *Pass) awaitsFeed() bool {
	if !p.replica.OwesChanges() || p.Stale || p.Op.Point() {
		return false
	}
	if !p.takeQuery() {
		return true
	}
	q, ok := p.query.(*kv.Inspect)
	if !ok || !bytes.Equal(q.Ops, fingerprintOps) || !p.replica.RenewsVersionsOf(q.HashKey) {
		return false
	}
	timeout := p.gate.feedPatience
	if !p.Deadline.IsZero() {
		timeout = min(timeout, p.Deadline.Sub(p.begin)/2)
	}
	timeout -= time.Since(p.begin)
	if timeout > 0 {
		go p.resumeAfterFeed(q.HashKey, timeout)
	}
	return timeout > 0
}

func (p *Pass) resumeAfterFeed(hashKey []byte, timeout time.Duration) {
	defer panics.Contain("read", p.abort)
	expired, late := time.After(timeout), false
	for applied := p.replica.Applied(); !late && p.replica.RenewsVersionsOf(hashKey); applied = p.replica.Applied() {
		select {
		case <-applied:
		case <-expired:
			late = true
		case <-p.gate.closing:
			p.refuse(kv.ErrNotLeader)
			return
		}
	}
	p.resume()
}
