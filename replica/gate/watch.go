package gate

import (
	"bytes"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// Below release.StampedRules, the fields of a large hash get new versions while a feed is told of its new expiry.
// A fingerprint from that time
// would fail its guard although nobody has written since. So a read of the fingerprint alone, as for Redis's WATCH, waits
// for the feed as a write would. If that takes long, it goes on.

// defaultFeedPatience bounds that wait. A read also keeps half of its time for itself.
const defaultFeedPatience = 3 * time.Second

var fingerprintOps = object.AppendOp(nil, object.Fingerprint, 0, 0)

// awaitsFeed reports whether a read does not run now, in which case the Pass must not be used any more.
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
	patience := p.gate.feedPatience
	if !p.Deadline.IsZero() {
		patience = min(patience, p.Deadline.Sub(p.begin)/2)
	}
	if patience -= time.Since(p.begin); patience > 0 {
		go p.resumeAfterFeed(q.HashKey, patience)
	}
	return patience > 0
}

func (p *Pass) resumeAfterFeed(hashKey []byte, patience time.Duration) {
	defer panics.Contain("read", p.abort)
	timeout, late := time.After(patience), false
	for applied := p.replica.Applied(); !late && p.replica.RenewsVersionsOf(hashKey); applied = p.replica.Applied() {
		select {
		case <-applied:
		case <-timeout:
			late = true
		case <-p.gate.closing:
			p.refuse(kv.ErrNotLeader)
			return
		}
	}
	p.resume()
}
