package client

import (
	"sync"
	"sync/atomic"
)

// A gathering supplies the result of a callback chain that waits for several other chains. Those other chains
// are called the members of the gathering.
type gathering struct {
	chain    *chain
	members  []*chain
	work     *gatheredWork
	onCancel func() // may be nil
}

// cancel implements canceler. The walk function passes the cancellation on to the members.
func (g *gathering) cancel(error) {
	if g.onCancel != nil {
		g.onCancel()
	}
}

// collect records that one of the chains that g waits for has delivered its result. That chain may have started
// other chains that are still running, in which case g tracks those chains too.
func (g *gathering) collect(member *chain) {
	for _, nested := range g.chain.inherit(member) {
		g.work.running.Add(1)
		nested.whenKnown(func() { g.work.finish(nested.wrote.Load()) })
	}
	g.work.finish(member.writes.Load() > 0)
}

// leaveMembersRunning is called when g delivers its result before all the chains that it waits for have
// finished. The unfinished chains may still write. The method records this on the chain that receives g's
// result, so that later errors of that chain take the possible writes into account.
func (g *gathering) leaveMembersRunning() {
	s := surveyOf(g, nil)
	if !s.wrote && !s.mayStart {
		return
	}
	g.chain.mu.Lock()
	defer g.chain.mu.Unlock()
	g.chain.trackRunningLocked(g.work)
}

// gatheredWork tracks the chains that were still running when the gathering that waited for them delivered its
// result. Later callbacks use it to determine whether those chains wrote anything.
type gatheredWork struct {
	running atomic.Int64
	wrote   atomic.Bool       // set before running is decremented
	known   Deferred[nothing] // fires once the result of mayWrite is final
}

// maxLeftRunning is the maximum number of unfinished gatherings whose writes a chain tracks. If there are more,
// the chain assumes that they write.
const maxLeftRunning = 128

func (w *gatheredWork) mayWrite() bool { return w.running.Load() > 0 || w.wrote.Load() }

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

// A firstFailure holds the first error of a GatherValues. Whether an interruption may be retried depends on what the
// other members write, so such an error is held back until they have ended.
type firstFailure struct {
	// deliver fires the gathering with an error while members may still be running.
	deliver func(error) *chain

	mu        sync.Mutex
	err       error
	delivered bool
	overdue   bool   // members have not ended within callbackGrace of a cancellation
	stopTimer func() // nil before a cancellation
}

// add records the error of a member.
func (f *firstFailure) add(err error) (ready *chain) {
	f.mu.Lock()
	switch {
	case f.err == nil:
		f.err = err
	case IsUnknownOutcome(err): // the writes behind a Deferred that the application fires are not counted
		f.err = afterWrites(f.err)
	case isPartial(err) && !isPartial(f.err):
		f.err = unrepeatable(f.err)
	}
	return f.deliverIfDueAndUnlock()
}

// limitWait is called on a cancellation. It keeps a member that ignores the cancellation from holding back the error.
func (f *firstFailure) limitWait() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stopTimer != nil || f.delivered {
		return
	}
	f.stopTimer = afterFunc(callbackGrace, func() {
		f.mu.Lock()
		f.overdue = true
		f.deliverIfDueAndUnlock().run()
	})
}

func (f *firstFailure) deliverIfDueAndUnlock() (ready *chain) {
	err := f.err
	if f.delivered || err == nil || (isInterruption(err) && !f.overdue) {
		f.mu.Unlock()
		return nil
	}
	f.delivered = true
	f.mu.Unlock()
	return f.deliver(err)
}

// final returns the error, or nil, once all members have ended.
func (f *firstFailure) final() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.delivered = true
	if f.stopTimer != nil {
		f.stopTimer()
	}
	return f.err
}
