package client

import (
	"context"
	"sync/atomic"
	"time"
)

// A gathering supplies the result of a callback chain that waits for several other chains. Those other chains
// are called the members of the gathering.
type gathering struct {
	chain   *chain
	members []*chain
	work    *gatheredWork
	wasLive atomic.Bool // a survey has found a member whose context was still active
}

// cancel implements canceler. It is never called, because the walk function visits the gathering's members
// instead.
func (*gathering) cancel(error) {}

// collect records that one of the chains that g waits for has delivered its result. That chain may have started
// other chains that are still running, in which case g tracks those chains too.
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

// leaveMembersRunning is called when g delivers its result before all the chains that it waits for have
// finished. The unfinished chains may still write. The method records this on the chain that receives g's
// result, so that later errors of that chain take the possible writes into account.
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

// gatheredWork tracks the chains that were still running when the gathering that waited for them delivered its
// result. Later callbacks use it to determine whether those chains wrote anything.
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

// surveyInterval is how often Wait polls the unfinished chains of a gathering to find out whether they write.
// The answer is known as soon as a chain makes its first write or starts its last step. Without polling, Wait
// would learn the answer only when the chains finish, which may be much later.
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

// await blocks until it is known whether the unfinished chains that w tracks write anything, or until the given
// time limit. If ctx and the contexts of all those chains are done, the chains are about to fail. In that case
// await waits up to callbackGrace for their errors.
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
