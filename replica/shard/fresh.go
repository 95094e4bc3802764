package shard

import (
	"context"
	"sync/atomic"
	"time"
)

// freshness tracks how stale a replica may be. It holds a time such that the replica has applied all writes
// acknowledged before then. The replica notes the time, asks the leader for its log index, and stores the noted
// time after applying that index. No other server's clock is involved.
type freshness struct {
	asOf   atomic.Pointer[time.Time]
	asking atomic.Bool
}

const (
	// driftShare reserves a tenth of the maximum age as a margin for a slow clock.
	driftShare = 10
	// renewShare makes a replica refresh after a quarter of the maximum age, which leaves the rest for the
	// reply to arrive.
	renewShare = 4
	// refreshTimeout limits one request for the leader's index, including the wait to apply that index.
	// refreshPause is the minimum delay before the next request.
	refreshTimeout = 2 * time.Second
	refreshPause   = 5 * time.Millisecond
)

// Fresh reports whether the replica has applied all writes that were acknowledged more than maxAge ago. The
// second result is true if the caller should call Refresh, because the replica is stale or soon will be.
func (p *Shard) Fresh(maxAge time.Duration) (fresh, renew bool) {
	asOf := p.fresh.asOf.Load()
	if asOf == nil {
		return false, true
	}
	now := p.o.Raft.Now()
	age := max(now.Sub(*asOf), time.Duration(now.UnixNano()-asOf.UnixNano())) // the monotonic clock stops while a machine is suspended
	return age < maxAge-maxAge/driftShare, age > maxAge/renewShare
}

// Refresh requests the leader's index in the background, and updates the replica's freshness once that index
// is applied. It does nothing if a request is already in progress.
func (p *Shard) Refresh(leadersIndex func(context.Context) (uint64, bool)) {
	if p.fresh.asking.Load() || !p.fresh.asking.CompareAndSwap(false, true) {
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), refreshTimeout)
		defer cancel()
		asked := p.o.Raft.Now()
		if index, ok := leadersIndex(ctx); ok && p.reaches(ctx, index) {
			p.fresh.asOf.Store(&asked)
		}
		time.AfterFunc(refreshPause, func() { p.fresh.asking.Store(false) })
	}()
}

// CatchUp waits until the replica has applied all writes that were acknowledged before the call. It returns
// early if ctx is done or the leader does not respond.
func (p *Shard) CatchUp(ctx context.Context, leadersIndex func(context.Context) (uint64, bool)) {
	if index, ok := leadersIndex(ctx); ok {
		p.reaches(ctx, index)
	}
}

// Announce sends the commit index to the followers immediately. Otherwise the notification may be delayed.
func (p *Shard) Announce() { p.group.Announce() }

// reaches waits until the replica has applied index. It returns false if ctx is done or the shard closes
// first.
func (p *Shard) reaches(ctx context.Context, index uint64) bool {
	for applied := p.Applied(); p.AppliedIndex() < index; applied = p.Applied() {
		select {
		case <-applied:
		case <-ctx.Done():
			return false
		case <-p.closing:
			return false
		}
	}
	return true
}
