package client

import (
	"sync"
	"sync/atomic"
	"time"
)

// gathering is the source of a chain that waits for several others, its members.
//
// When one member of GatherValues is interrupted, the error must say whether the whole may be repeated. That depends on
// steps of the other members that have not run yet, and may or may not write. So the gathering holds the error back
// until a member writes, or no step is left to come. If it stops waiting sooner, it assumes a write.
type gathering struct {
	chain   *chain
	members []*chain
	work    *gatheredWork
	reject  func(error) (ready *chain) // fires the chain; set only by GatherValues
	wasLive atomic.Bool                // a survey has found a member whose context had not ended

	mu        sync.Mutex
	err       error       // the first failure of a member
	hold      *time.Timer // set while err is held back
	holdEnds  time.Time
	cancelled bool
}

// longestHold bounds the wait for the other members, which may in turn wait for the program to see the error. It lets
// them finish two calls that use up the default timeout.
const longestHold = 10 * time.Second

// holdInterval is how often a gathering checks whether its hold is still of use.
const holdInterval = 100 * time.Millisecond

// gatheredWork tells later steps what has become of the members that a gathering has left running.
type gatheredWork struct {
	running atomic.Int64
	wrote   atomic.Bool // set before running falls
}

// maxLeftRunning bounds the gatherings that a chain keeps track of. Further ones count as writes.
const maxLeftRunning = 128

func (w *gatheredWork) mayWrite() bool { return w.running.Load() > 0 || w.wrote.Load() }

// collect notes that a member has its result.
func (g *gathering) collect(member *chain) {
	g.chain.inherit(member)
	if member.mayHaveWritten() {
		g.work.wrote.Store(true)
	}
	g.work.running.Add(-1)
}

// survey examines the members. It finds nothing once the chain has fired.
func (g *gathering) survey() survey {
	g.chain.mu.Lock()
	fired := g.chain.fired
	g.chain.mu.Unlock()
	if fired {
		return survey{}
	}
	s := surveyOf(g, nil)
	if s.live {
		g.wasLive.Store(true)
	}
	// A function may ignore a cancellation. It is taken to stop only if the contexts of all members had ended.
	s.mayStart = s.mayStart || (s.inFunction && g.wasLive.Load())
	return s
}

// leaveMembersRunning lets a chain that fires early answer for what its other members may write.
func (g *gathering) leaveMembersRunning() {
	s := g.survey()
	if s.wrote || s.mayStart {
		g.chain.mu.Lock()
		defer g.chain.mu.Unlock()
		g.chain.answerForLocked(g.work)
	}
}

// failOrHold takes the error of a member, or nil, and fails the chain with the first error once that is due.
func (g *gathering) failOrHold(err error) (ready *chain) {
	g.mu.Lock()
	if g.err == nil && err != nil {
		g.err = err
		g.holdLocked()
	}
	due := g.err != nil && (g.hold == nil || g.work.wrote.Load())
	g.mu.Unlock()
	if !due {
		return nil
	}
	return g.fail()
}

// holdLocked holds the error back if waiting can show that nothing is written.
func (g *gathering) holdLocked() {
	if !isInterruption(g.err) || IsUnknownOutcome(g.err) || !g.isWorthWaiting() {
		return
	}
	limit := g.holdLimitLocked()
	g.holdEnds = time.Now().Add(limit)
	g.hold = time.AfterFunc(min(limit, holdInterval), g.reviewHold)
}

func (g *gathering) holdLimitLocked() time.Duration {
	if g.cancelled || isCancellation(g.err) || !IsRetryable(g.err) {
		return callbackGrace
	}
	g.chain.mu.Lock()
	ctx := g.chain.ctx // of the member that was collected last
	g.chain.mu.Unlock()
	if ctx == nil {
		return longestHold
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) > 0 {
		return min(longestHold, shareOfHold(time.Until(deadline)))
	}
	return longestHold
}

// shareOfHold returns how much of a time limit a hold may use. The rest is left for the program's fallback.
func shareOfHold(limit time.Duration) time.Duration { return max(limit/2, holdInterval) }

func (g *gathering) isWorthWaiting() bool {
	s := g.survey()
	return s.mayStart && !s.wrote && !s.awaitsProgram
}

// reviewHold extends the hold, or fails the chain. A member may go on for long after its first write.
func (g *gathering) reviewHold() {
	worthWaiting := g.isWorthWaiting()
	g.mu.Lock()
	left := time.Until(g.holdEnds)
	extend := worthWaiting && g.hold != nil && left > 0
	if extend {
		g.hold.Reset(min(left, holdInterval))
	}
	g.mu.Unlock()
	if !extend {
		g.fail().run()
	}
}

func (g *gathering) hasFailed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err != nil
}

// fail fires the chain with the first error, which must exist.
func (g *gathering) fail() (ready *chain) {
	g.mu.Lock()
	if g.hold != nil {
		g.hold.Stop()
		g.hold = nil
	}
	g.mu.Unlock()
	g.leaveMembersRunning()
	return g.reject(g.chain.errorOfWhole(g.err))
}

// cancel shortens the hold. The walk that calls it also cancels the members.
func (g *gathering) cancel(error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hold != nil && !g.cancelled {
		g.holdEnds = time.Now().Add(callbackGrace)
		g.hold.Reset(callbackGrace)
	}
	g.cancelled = true
}

// releaseErrors ends the holds of all gatherings for which a chain waits, and reports whether there were any.
func (ch *chain) releaseErrors() (released bool) {
	walk(ch, func(*chain) {}, func(source canceler) {
		if g, ok := source.(*gathering); ok && g.hasFailed() {
			released = true
			go g.fail().run()
		}
	})
	return released
}
