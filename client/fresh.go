package client

import (
	"context"
	"time"

	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/kv/release"
)

type maxAgeKey struct{}

// WithMaxAge returns a context that allows stale reads. A read with this context may be served by the nearest
// replica that has every write acknowledged more than maxAge before the call. Replicas that are equally near
// are used in turn, which spreads the load of a hot key. Such reads may miss the caller's own recent writes,
// and a later read may see older data than an earlier one. If maxAge is 0, reads are linearizable.
//
// The setting applies to gets, multi-gets, ranges, counts and queries. Scanners and transactions always read
// from the leader, as do all calls to Apache Pegasus and to older Arion servers.
func WithMaxAge(ctx context.Context, maxAge time.Duration) context.Context {
	return context.WithValue(ctx, maxAgeKey{}, max(maxAge, 0).Truncate(time.Millisecond))
}

func maxAgeOf(ctx context.Context) time.Duration {
	maxAge, _ := ctx.Value(maxAgeKey{}).(time.Duration)
	return maxAge
}

// chooseNodeLocked sets c.node to the server for the next attempt, which is normally the leader. A read with
// a maximum age alternates between the nearest replica and the leader, starting with the nearest replica.
func (c *pendingCall) chooseNodeLocked() {
	p := &c.snap.Partitions[c.placed]
	c.node = p.Leader
	if c.terms.MaxAge > 0 && !c.atFollower && release.BoundedReads.In(c.snap.Level) {
		c.node = mux.Nearest(p.Leader, p.Followers)
	}
	c.atFollower = c.node != p.Leader
}
