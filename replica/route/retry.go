package route

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

const (
	// RetryTimeout is the longest that a request waits for its shard to have a leader. It is enough for a few
	// elections.
	RetryTimeout = 5 * time.Second
	// InDoubtTimeout replaces RetryTimeout for a write with an ID once its outcome is unknown. It is longer because
	// the server can still determine the outcome by retrying, whereas the client cannot.
	InDoubtTimeout = 15 * time.Second
	// OnceMS is how long a write ID remains valid, in milliseconds. It includes a margin for clock skew.
	OnceMS = uint64(2 * InDoubtTimeout / time.Millisecond)
	// AnswerTimeout is the timeout for a leader's reply.
	AnswerTimeout = 10 * time.Second
	// scanRetryTimeout is how long a read that continues an earlier step of the same call keeps retrying while the
	// leader is busy.
	scanRetryTimeout = 30 * time.Second
	// The pause between attempts starts at minPause and doubles up to maxPause.
	minPause, maxPause = 5 * time.Millisecond, 25 * time.Millisecond
	// When the retry budget is exhausted, the pause keeps doubling up to maxUnbudgetedPause.
	maxUnbudgetedPause = 400 * time.Millisecond
)

// InDoubt returns the error for a write that may have been applied, regardless of the error from its last
// attempt.
func InDoubt(last error) error {
	return fmt.Errorf("%w: the write may have been applied (last attempt: %s)", kv.ErrTimeout, fmt.Sprint(last))
}

// ErrNoReply is returned for a read whose last attempt got no reply. Its class is kv.ErrBusy, because clients
// can safely retry.
var ErrNoReply = fmt.Errorf("%w: the leader of the shard has not replied", kv.ErrBusy)

// errNoLeader has the class kv.ErrNotLeader, but a different message, because the standard one would mislead
// a client that did not choose a replica.
var errNoLeader = &leaderError{"no leader of the shard was reached in time, and nothing was changed", kv.ErrNotLeader}

// A retryPolicy is the set of failures that are retried, time permitting.
type retryPolicy uint8

const (
	retryMisrouted retryPolicy = 1 << iota // the server does not lead the shard, or was unreachable
	retrySplit                             // a split has moved the slots to another shard
	retryUnanswered
	retryBusy
)

// policyOf returns the retry policy that is safe for every request of kind op.
func policyOf(op load.Op) retryPolicy {
	if op.Write() {
		return retryMisrouted | retrySplit
	}
	return retryMisrouted | retrySplit | retryUnanswered
}

func (c *Call) policy() retryPolicy {
	p := policyOf(c.Op)
	if c.Once {
		p |= retryUnanswered
	}
	if c.Op == load.Txn && spansSlots(c.Write) {
		p &^= retrySplit
	}
	if c.Busy {
		p |= retryBusy
	}
	return p
}

// setStage sets the call's stage. A call that continues earlier work is retried if the leader rejects it as
// busy. Transaction steps are not retried in this way, because it is better to release their locks.
func (c *Call) setStage(stage gate.Stage) {
	s := &c.state
	s.request.Stage = stage
	if _, locks := c.Write.(*kv.KeyStep); stage.Begun() && !locks {
		s.retries |= retryBusy
	}
}

func (p retryPolicy) covers(err error) bool {
	switch {
	case p == 0 || err == nil || errors.Is(err, ErrNoTable):
		return false
	case errors.Is(err, kv.ErrForeign):
		return p&retrySplit != 0
	case errors.Is(err, kv.ErrTimeout):
		return p&retryUnanswered != 0
	case errors.Is(err, kv.ErrBusy):
		return p&retryBusy != 0
	}
	return gate.Elsewhere(err)
}

// Repeat calls the attempt function repeatedly, and returns true as soon as an attempt succeeds. It is for steps
// that a single Call cannot express, such as a read followed by a write. It pauses between attempts in the same
// way as a Call.
//
// After each failed attempt, Repeat calls until() to get the current deadline. It gives up and returns false if
// that deadline has passed or stopped() returns true.
func Repeat(until func() time.Time, stopped func() bool, attempt func() (done bool)) bool {
	var p pacer
	for !attempt() {
		if p.Until = until(); stopped() || !p.wait(context.Background()) {
			return false
		}
	}
	return true
}

// A pacer implements the backoff between the attempts of one request. It is not safe for concurrent use.
type pacer struct {
	Until time.Time // no attempt starts after this time

	stop     <-chan struct{} // closed when the server closes; may be nil
	pause    time.Duration
	taken    int  // tokens taken from the retry budget
	extended bool // Until has been extended to scanRetryTimeout
}

// retryBudgets is the number of retry budgets in a router. Tables are mapped to them by ID, and may share
// one. A fixed array avoids a map lookup per call, and needs no cleanup.
const retryBudgets = 256

// retryBudget returns the retry budget for a table.
func (rt *Router) retryBudget(t *Description) *retry.Budget {
	return &rt.retries[uint32(t.ID)%retryBudgets]
}

// awaitRetry pauses before the call's next attempt, or returns false if there should be no more attempts.
// Once the table's retry budget is exhausted, calls back off for much longer, until gossip reports a new
// leader.
func (c *Call) awaitRetry(failure error) bool {
	s := &c.state
	busy := errors.Is(failure, kv.ErrBusy)
	if busy && s.request.Stage >= gate.Further && !c.Op.Write() && s.deadline.IsZero() && !s.retry.extended {
		s.retry.Until, s.retry.extended = time.Now().Add(scanRetryTimeout), true
	}
	if s.table == nil || (s.leader == "" && !busy) { // the attempt put no load on another server, so it needs no budget
		return s.retry.wait(s.ctx)
	}
	if s.router.retryBudget(s.table).Take() {
		s.retry.taken++
		return s.retry.wait(s.ctx)
	}
	return s.retry.backOff(s.ctx, func() bool { return s.leader != "" && s.router.ShardAt(s.table.ID, s.slot).Leader != s.known })
}

// wait pauses before the next attempt, or returns false if there should be no more attempts.
func (r *pacer) wait(ctx context.Context) bool {
	r.pause = retry.Double(r.pause, minPause, maxPause)
	return r.sleep(ctx, retry.Jitter(r.pause))
}

// backOff is like wait, but pauses for longer. The pause ends early if changed returns true.
func (r *pacer) backOff(ctx context.Context, changed func() bool) bool {
	r.pause = retry.Double(r.pause, 2*maxPause, maxUnbudgetedPause)
	for left := retry.Jitter(r.pause); left > 0; left -= maxPause {
		if !r.sleep(ctx, min(left, maxPause)) {
			return false
		}
		if changed() {
			break
		}
	}
	return true
}

func (r *pacer) sleep(ctx context.Context, pause time.Duration) bool {
	if time.Until(r.Until) < pause {
		return false
	}
	select {
	case <-time.After(pause):
		return true
	case <-ctx.Done():
	case <-r.stop:
	}
	return false
}
