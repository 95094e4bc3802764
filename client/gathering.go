package client

import (
	"context"
	"sync/atomic"
	"time"
)

// A gathering is the source of a chain that waits for several other chains, which are called its members.
type gathering struct {
	chain   *chain
	members []*chain
	work    *gatheredWork
	wasLive atomic.Bool // a survey has found a member whose context was still active
}

// cancel implements canceler. It is never called, because the walk function visits the gathering's members
// instead.
func (*gathering) cancel(error) {}

// collect records that a member has delivered its result. The member may have gatherings of its own whose
// members are still running, and those are tracked too.
func (g *gathering) collect(member *chain) {
	for _, nested := range g.chain.inherit(member) {
		g.work.running.Add(1)
		nested.whenKnown(func() { g.work.finish(nested.wrote.Load()) })
	}
	g.work.finish(member.writes.Load() > 0)
}

func (g *gathering) survey() survey {
	s := surveyOf(g, nil)
	if s.live {
		g.wasLive.Store(true)
	}
	// An application function may ignore cancellation. It is assumed to stop only if the contexts of all
	// members were already done.
	s.mayStart = s.mayStart || (s.inFunction && g.wasLive.Load())
	return s
}

// leaveMembersRunning is called when the gathering delivers its result before all members have finished. It
// ensures that the chain's later errors take into account any writes that the unfinished members may make.
func (g *gathering) leaveMembersRunning(err error) {
	s := g.survey()
	if !s.wrote && !s.mayStart {
		return
	}
	if isInterruption(err) && s.isWorthWaiting() {
		g.work.awaited.Store(g)
		g.work.whenKnown(func() { g.work.awaited.Store(nil) })
	}
	g.chain.mu.Lock()
	defer g.chain.mu.Unlock()
	g.chain.trackRunningLocked(g.work)
}

// gatheredWork tracks the members that were still running when a gathering fired, so that later steps can
// determine whether they wrote anything.
type gatheredWork struct {
	running  atomic.Int64
	wrote    atomic.Bool               // set before running is decremented
	readOnly atomic.Bool               // the remaining members are in their last steps, which only read
	known    Deferred[nothing]         // fires once the result of mayWrite is final
	awaited  atomic.Pointer[gathering] // set while Wait should wait for known to fire
}

// maxLeftRunning is the maximum number of unfinished gatherings whose writes a chain tracks. If there are more,
// the chain assumes that they write.
const maxLeftRunning = 128

// surveyInterval is how often Wait polls the running members. Polling is needed because they may keep running
// long after their first write, or after starting their last step.
const surveyInterval = 100 * time.Millisecond

func (w *gatheredWork) mayWrite() bool {
	return (w.running.Load() > 0 && !w.readOnly.Load()) || w.wrote.Load()
}

func (w *gatheredWork) finish(wrote bool) {
	if wrote {
		w.wrote.Store(true)
	}
	left := w.running.Add(-1)
	if left == 0 || wrote {
		w.known.fire(nothing{}, nil)
	}
}

func (w *gatheredWork) whenKnown(f func()) {
	w.known.observe(func(nothing, error) *chain {
		f()
		return nil
	})
}

// await waits until it is known whether the members write, or until limit. If ctx and the members' contexts
// are all done, the members' errors are about to arrive, so await waits up to callbackGrace for them.
func (w *gatheredWork) await(ctx context.Context, limit time.Time) {
	done, inGrace := ctx.Done(), false
	for g := w.awaited.Load(); g != nil; g = w.awaited.Load() {
		_ = context.Cause(ctx) // see lockOrExplain for the reason
		s := g.survey()
		if !s.wrote && !s.mayStart {
			w.readOnly.Store(true)
			w.known.fire(nothing{}, nil)
			return
		}
		_, ended := endOf(ctx, time.Now())
		if ended && !inGrace {
			done, inGrace = nil, true
			limit = s.since.Add(callbackGrace)
		}
		if !s.isWorthWaiting() || (ended && s.live) || time.Until(limit) <= 0 {
			return
		}
		select {
		case <-w.known.Done():
		case <-done:
		case <-time.After(min(time.Until(limit), surveyInterval)):
		}
	}
}
