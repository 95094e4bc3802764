package shard

import (
	"context"
	"sync/atomic"
	"time"
)

// freshness is a moment before which the replica has applied all acknowledged writes. It is when the replica asked
// for an index that it has reached since. No other server's clock enters into it.
type freshness struct {
	asOf   atomic.Pointer[time.Time]
	asking atomic.Bool
}

const (
	// A tenth is added to an age for a clock that runs slowly.
	driftShare = 10
	// A replica asks again once it has used a quarter of the age, which leaves the rest for the answer.
	renewShare = 4
	// refreshTimeout bounds one question and the wait for its index, and refreshPause is the least time until the next.
	refreshTimeout = 2 * time.Second
	refreshPause   = 5 * time.Millisecond
)

// Fresh reports whether the replica has all writes that were acknowledged before maxAge ago, and whether it needs a
// Refresh to be so soon.
func (p *Shard) Fresh(maxAge time.Duration) (fresh, renew bool) {
	asOf := p.fresh.asOf.Load()
	if asOf == nil {
		return false, true
	}
	now := p.o.Raft.Now()
	age := max(now.Sub(*asOf), time.Duration(now.UnixNano()-asOf.UnixNano())) // the monotonic clock stops while a machine is suspended
	return age < maxAge-maxAge/driftShare, age > maxAge/renewShare
}

// Refresh asks for the leader's index in the background, unless a question is under way.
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

// CatchUp waits until the replica has applied the writes that were acknowledged before the call. It gives up when ctx
// ends, or if the leader does not answer.
func (p *Shard) CatchUp(ctx context.Context, leadersIndex func(context.Context) (uint64, bool)) {
	if index, ok := leadersIndex(ctx); ok {
		p.reaches(ctx, index)
	}
}

// Announce makes the followers hear at once of all that is committed. Otherwise the news may wait.
func (p *Shard) Announce() { p.group.Announce() }

// reaches waits until the replica has applied an index.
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
