package gate

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/replica/host"
)

// An IndexSource returns a raft log index for the shard of the given replica. The log up to that index contains
// all writes that were acknowledged before the call.
type IndexSource func(context.Context, *host.Replica) (index uint64, ok bool)

// SetIndexSource sets the IndexSource, which enables followers to serve reads with bounded staleness.
func (g *Gate) SetIndexSource(s IndexSource) { g.indexes.Store(&s) }

// Fresh reports whether r has applied all writes that were acknowledged more than maxAge ago. Calling it also
// keeps the replica fresh in the background. Refreshing only on demand lets a shard without reads go to
// sleep.
func (g *Gate) Fresh(r *host.Replica, maxAge time.Duration) bool {
	fresh, renew := r.Fresh(maxAge)
	if source := g.indexes.Load(); renew && source != nil {
		r.Refresh(func(ctx context.Context) (uint64, bool) { return (*source)(ctx, r) })
	}
	return fresh
}

// CatchUp waits until this node's followers of the given tables have applied all writes acknowledged before
// the call, or until ctx is done.
func (g *Gate) CatchUp(ctx context.Context, tables []int32) {
	source := g.indexes.Load()
	if source == nil {
		return
	}
	var all sync.WaitGroup
	g.host.Each(func(table, _ int32, r *host.Replica) {
		if slices.Contains(tables, table) && !r.Leading() && r.Table() != nil {
			all.Go(func() { r.CatchUp(ctx, func(ctx context.Context) (uint64, bool) { return (*source)(ctx, r) }) })
		}
	})
	all.Wait()
}

// anyReplica reports whether the read may be served by a follower.
func (p *Pass) anyReplica() bool { return p.Stale || p.freshAt == p.replica }
