package client

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/internal/retry"
)

// backoffKind is the reason for a retry. Each kind has its own Backoff in RetryPolicy and its own
// exponent, so a series of busy replies does not delay the reaction to a leader change.
type backoffKind uint8

const (
	backoffBusy backoffKind = iota
	backoffRoute
	backoffConnect
	backoffKinds
)

// refusedAndUnlock retries or fails the call according to the class of the server's error code.
func (c *pendingCall) refusedAndUnlock(e *code.Error) {
	now := c.t.c.wheel.Now()
	c.lastCode = e.Code
	switch e.Code.Class() {
	case code.ClassRetryHere:
		c.retryAndUnlock(backoffBusy, e, now)
	case code.ClassRetryElsewhere:
		c.retryAndUnlock(backoffRoute, e, now)
	case code.ClassUnknownOutcome:
		c.maybe = c.maybe || c.op.write
		c.retryAndUnlock(backoffBusy, e, now)
	default:
		if c.outwaitsLocked(e.Code, now) {
			c.retryAndUnlock(backoffBusy, e, now)
		} else {
			c.failAndUnlock(e)
		}
	}
}

// retryAndUnlock schedules another attempt, or fails the call with err if none is allowed. A call
// whose backoff would reach its deadline fails at once, so callers can see ErrBusy or
// ErrUnavailable shortly before the deadline instead of ErrTimeout.
//
// Every failure other than backoffBusy suggests stale routing and also triggers a refresh.
func (c *pendingCall) retryAndUnlock(kind backoffKind, err error, now wheel.Time) {
	c.lastErr = err
	if c.t.c.closed.Load() {
		c.failAndUnlock(ErrClosed)
		return
	}
	if c.atFollower { // the leader is next
		if c.lastCode == code.ObjectNotFound {
			c.t.route.Refresh(c.snap, nil)
		}
		c.dispatchAndUnlock(now)
		return
	}
	if !c.repeatableLocked(c.maybe) || c.staysRejectedLocked(err, now) {
		c.failAndUnlock(err)
		return
	}
	delay, ok := c.delayLocked(kind, time.Duration(c.deadline-now))
	if !ok {
		c.failAndUnlock(err)
		return
	}
	for _, h := range c.t.c.cfg.hooks.retry {
		h.OnRetry(RetryEvent{Op: c.op.name, Table: c.t.name, Partition: c.placed, Node: addrOf(c.node),
			Code: c.lastCode, Err: err, Attempt: int(c.attempts), Delay: delay})
	}
	c.state, c.kind = stateWaiting, kind
	c.t.c.wheel.Arm(&c.timer, now+wheel.Time(delay))
	// New routing ends the pause early, if it names another server.
	if kind != backoffBusy && !c.t.route.Refresh(c.snap, c) && c.movedLocked() {
		c.dispatchAndUnlock(now)
		return
	}
	c.mu.Unlock()
}

// loginLag is how long a replica server may take to learn of a new password or token.
const loginLag = 3 * time.Second

// staysRejectedLocked reports whether err is a rejected login that further attempts would not cure. A rejection by the
// meta servers ends the call sooner, in OnRoute; this rule is for when none of them can be reached.
func (c *pendingCall) staysRejectedLocked(err error, now wheel.Time) bool {
	if code.Of(err) != code.Unauthenticated {
		return false
	}
	c.rejected = cmp.Or(c.rejected, now)
	return time.Duration(now-c.rejected) > loginLag
}

// repeatableLocked reports whether the call may be tried again; maybe says that a
// try may have taken effect.
func (c *pendingCall) repeatableLocked(maybe bool) bool {
	policy := &c.t.c.cfg.retry
	barred := maybe && (c.op.once && !c.identifiedLocked() || policy.NoRepeatAfterUnknown)
	return !barred && !c.op.single && (policy.MaxAttempts == 0 || int(c.attempts) < policy.MaxAttempts)
}

// answerTime is the most time that a retry at a busy server must leave for the answer. Without it, a call
// that was rejected could end as timed out, and a write with an unknown outcome.
const answerTime = 50 * time.Millisecond

// delayLocked returns the pause before the next attempt, or false if it does not fit in the time left.
//
// Retries that add to a server's load are charged to the table's budget. Beyond it they get the longest
// pause, so impatient calls end as busy at once and patient calls still succeed. A failover is free.
func (c *pendingCall) delayLocked(kind backoffKind, left time.Duration) (time.Duration, bool) {
	p := &c.t.c.cfg.retry
	b := [backoffKinds]Backoff{p.Busy, p.Route, p.Connect}[kind]
	delay := c.pause(kind, b)
	fits := func() bool {
		margin := wheel.Tick // the timer may be a tick late
		if kind == backoffBusy {
			margin += min(delay, answerTime)
		}
		return delay < left-margin
	}
	stalled := kind != backoffBusy && c.suspectLocked()
	switch {
	case !fits():
	case kind == backoffBusy:
		if c.lastCode != code.Splitting && !c.takeRetryLocked() { // the end of a split is no overload
			delay = retry.Jitter(b.Max)
		}
	case kind == backoffRoute && stalled && c.node != nil:
		if !c.takeRetryLocked() { // new routing may still save the call, so it does not fail yet
			delay = max(delay, min(retry.Jitter(b.Max), left/2))
		}
	}
	return delay, fits()
}

// takeRetryLocked charges a retry to the table's budget, if there is room for it.
func (c *pendingCall) takeRetryLocked() bool {
	if !c.t.route.Budget.Take() {
		return false
	}
	c.charged = min(c.charged+1, retry.Burst)
	return true
}

// suspectLocked tells the routing that the call's leader has failed, and reports whether that has been
// so for longer than a failover takes.
func (c *pendingCall) suspectLocked() (stalled bool) {
	c.suspected = true
	return c.t.route.Suspect(c.node)
}

// succeededLocked credits a success to the table's budget, and ends the backoff of its routing queries.
func (c *pendingCall) succeededLocked() {
	c.t.route.Budget.Succeeded(int(c.charged))
	if c.suspected {
		c.t.route.Recovered()
	}
}

// pause is the next backoff. Its jitter spreads the calls that failed together.
func (c *pendingCall) pause(kind backoffKind, b Backoff) time.Duration {
	d := b.Max
	if n := c.waits[kind]; b.Min <= b.Max>>n { // compared this way round, nothing overflows
		d = b.Min << n
		c.waits[kind]++
	}
	return retry.Jitter(d)
}

// OnSilent is called when the server of an attempt has stopped responding but its connection has
// not yet been declared dead. It verifies the routing, and if the partition has another leader the
// call moves there without waiting for the keepalive timeout. A write that must not run twice keeps
// waiting, as only the original reply can tell its outcome.
func (c *pendingCall) OnSilent(attempt uint32) {
	c.mu.Lock()
	if c.state != stateSent || c.primary.conn == nil || c.primary.attempt != attempt || !c.repeatableLocked(c.maybe || c.op.write) {
		c.mu.Unlock()
		return
	}
	if c.node.Avoid(); c.atFollower {
		c.abandonAndUnlock()
		return
	}
	c.silent = attempt
	if !c.movedLocked() && !c.asking {
		c.asking = c.verifyLocked()
	}
	if c.movedLocked() {
		c.abandonAndUnlock()
		return
	}
	c.mu.Unlock()
}

// verifyLocked asks whether the leader of the call's partition has changed, and reports whether OnRoute will be called.
func (c *pendingCall) verifyLocked() bool {
	c.suspectLocked()
	s := c.t.route.Current()
	if s == nil || c.placed < 0 || c.placed >= s.Count {
		return c.t.route.Refresh(s, c)
	}
	return c.t.route.Verify(s, c.placed, c)
}

// abandonAndUnlock gives up the attempt at the leader and retries. For a write it drops the whole
// connection. Otherwise the buffered request could still reach the server after the retry and
// overwrite newer data. The lock is released first because Abandon leads to OnLost.
func (c *pendingCall) abandonAndUnlock() {
	if c.op.write {
		cn := c.primary.conn
		c.mu.Unlock()
		cn.Abandon() // ends in OnLost
		return
	}
	c.primary.conn.Forget(c.primary.seq)
	c.primary.conn = nil
	c.lastCode = code.OK
	c.retryAndUnlock(backoffConnect, mux.ErrSilent, c.t.c.wheel.Now())
}

// movedLocked reports whether the present routing sends the call elsewhere than
// its last try went.
func (c *pendingCall) movedLocked() bool {
	s := c.t.route.Current()
	if s == nil || s == c.snap || c.placed < 0 {
		return s != nil && s != c.snap
	}
	if s.TableID != c.snap.TableID || s.Count != c.snap.Count {
		return true
	}
	leader := s.Partitions[c.placed].Leader
	return leader != nil && leader != c.node
}

// hedgeLocked sends a copy of a read to a random follower, at most once per call. Failures are
// ignored because the attempt at the leader is still in flight.
func (c *pendingCall) hedgeLocked(now wheel.Time) {
	c.hedged = true
	followers := c.snap.Partitions[c.placed].Followers
	if len(followers) == 0 || c.primary.conn == nil {
		return
	}
	node := followers[rand.IntN(len(followers))]
	cn, err := node.Conn(c.hash)
	if err != nil {
		return
	}
	c.attempts++
	backup := frame.AppendBackup(make([]byte, 0, len(c.frame)+8), c.frame, c.address(now))
	seq, err := cn.Send(backup, c, c.attempts, now)
	if err != nil {
		return
	}
	c.hedge = flight{cn, seq, c.attempts}
	for _, h := range c.t.c.cfg.hooks.hedge {
		h.OnHedge(c.t.name, c.placed, node.Addr())
	}
}
