package gate

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/replica/host"
)

// IndexSource returns an index of a replica's log that covers all writes which were acknowledged before the call.
type IndexSource func(context.Context, *host.Replica) (index uint64, ok bool)

// SetIndexSource lets followers answer reads with a greatest age.
func (g *Gate) SetIndexSource(s IndexSource) { g.indexes.Store(&s) }

// Fresh reports whether a replica has all writes that were acknowledged before maxAge ago. Such calls keep it fresh in
// the background, so a shard that nobody reads can sleep.
func (g *Gate) Fresh(r *host.Replica, maxAge time.Duration) bool {
	fresh, renew := r.Fresh(maxAge)
	if source := g.indexes.Load(); renew && source != nil {
		r.Refresh(func(ctx context.Context) (uint64, bool) { return (*source)(ctx, r) })
	}
	return fresh
}

// CatchUp waits until this node's followers of some tables have all writes that were acknowledged before the call, or
// until ctx ends.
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

// anyReplica reports whether the read needs no leader.
func (p *Pass) anyReplica() bool { return p.Stale || p.freshAt == p.replica }
