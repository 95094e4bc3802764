package client

import (
	"context"
	"sync/atomic"
	"time"
)

// gathering is the source of a chain that waits for several others, its members.
type gathering struct {
	chain   *chain
	members []*chain
	work    *gatheredWork
	wasLive atomic.Bool // a survey has found a member whose context had not ended
}

// cancel is never called, because walk continues with the members.
func (*gathering) cancel(error) {}

// collect notes that a member has its result. The member may have left the members of its own gatherings running.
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
	// A function may ignore a cancellation. It is taken to stop only if the contexts of all members had ended.
	s.mayStart = s.mayStart || (s.inFunction && g.wasLive.Load())
	return s
}

// leaveMembersRunning lets a chain that fires early, with err, answer for what its other members may write.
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
	g.chain.answerForLocked(g.work)
}

// gatheredWork tells later steps what has become of the members that a gathering has left running.
type gatheredWork struct {
	running  atomic.Int64
	wrote    atomic.Bool               // set before running falls
	readOnly atomic.Bool               // the members that still run are in their last steps, which only read
	known    Deferred[nothing]         // fires when mayWrite has its final answer
	awaited  atomic.Pointer[gathering] // set while Wait should wait for that answer
}

// maxLeftRunning bounds the gatherings that a chain keeps track of. Further ones count as writes.
const maxLeftRunning = 128

// surveyInterval is how often Wait examines the members. They may run for long after their first write or last step.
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

// await waits, at most until limit, for the members to show whether they write. If ctx has ended together with the
// members' contexts, their errors are about to arrive, and get the usual grace.
func (w *gatheredWork) await(ctx context.Context, limit time.Time) {
	done, inGrace := ctx.Done(), false
	for g := w.awaited.Load(); g != nil; g = w.awaited.Load() {
		_ = context.Cause(ctx) // as in lockOrExplain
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
