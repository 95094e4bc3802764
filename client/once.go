package client

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
)

// A write gets a new ID for each attempt, until an attempt may have been applied. All further attempts reuse
// the ID of that attempt, so that the servers return the original outcome instead of applying the write
// again. See docs/design/0060-write-ids.md.

// setTermsLocked appends a trailer to the request. The trailer holds the terms of the next attempt, which are
// extra request fields such as the write ID. Nothing is appended if the cluster's release level does not support
// the trailer.
func (c *pendingCall) setTermsLocked(now wheel.Time) {
	if !release.WriteIDs.In(c.snap.Level) && !c.snap.Simulated {
		if c.termsAt == 0 { // if terms were sent before, this level is from a stale meta server: levels never decrease
			return
		}
	}
	switch {
	case !c.op.write || c.op.ownID || c.snap.Simulated:
	case c.maybe:
		c.terms.ID.Retry = true
	default:
		if c.clock == 0 {
			c.clock = c.t.route.Clock()
		}
		c.terms.ID = c.t.c.ids.Next(c.clock.UnixMS(now), max(time.Duration(c.deadline-now), c.op.idLife))
	}
	if c.terms.NoTerms() {
		return
	}
	if c.termsAt == 0 {
		c.termsAt = len(c.frame)
	}
	request := c.frame[:c.termsAt]
	if c.attempts > 0 && len(c.frame) >= mux.BulkFrame { // a connection may still be reading the old buffer
		request = slices.Clip(request)
	}
	c.frame = frame.FinishTrailer(kv.AppendTerms(request, &c.terms), c.termsAt)
}

// waitWithID is like wait, but stores the write's ID if the outcome is unknown. If the ID is not zero, the call is a
// further attempt of the write that had this ID.
func (p prepared[T]) waitWithID(ctx context.Context, id *kv.WriteID) (T, error) {
	c := &p.op.c
	c.terms.ID, c.maybe = *id, !id.IsZero()
	v, err := p.wait(ctx)
	if IsUnknownOutcome(err) {
		*id = c.terms.ID
	}
	return v, err
}

// identifiedLocked reports whether the write has an ID, by which the servers would recognise a retry.
func (c *pendingCall) identifiedLocked() bool { return !c.terms.ID.IsZero() }

// outwaitsLocked reports whether to retry a write that was rejected because of a full disk or a disabled
// operation. Such an error is final for a first attempt. If an earlier attempt may have been applied, however,
// the error does not reveal that attempt's outcome. The write is then retried for as long as the servers retain
// its ID, because the condition may clear.
func (c *pendingCall) outwaitsLocked(refusal code.Code, now wheel.Time) bool {
	switch {
	case !c.maybe || refusal != code.DiskInsufficient && refusal != code.OperationDisabled:
		return false
	case c.op == &opTransaction: // a transaction's deadline never exceeds the lifetime of its ID
		return true
	}
	return c.identifiedLocked() && c.clock.UnixMS(now) < c.terms.ID.UntilMS()
}

var errIDTooOld = &code.Error{Code: code.Timeout,
	Hint: "the servers can no longer determine whether the write was applied"}

// untimelyAndUnlock handles a write that was rejected because the timestamp in its write ID disagrees with the
// shard's clock. The reply body contains the shard's time. The write is retried with a corrected clock, unless
// it may already have been applied.
func (c *pendingCall) untimelyAndUnlock(body []byte) {
	var nowMS base.Int64
	if c.maybe || wire.Decode(body, &nowMS) != nil {
		c.failAndUnlock(errIDTooOld)
		return
	}
	c.clock = c.t.route.SetClock(nowMS.V)
	c.dispatchAndUnlock(c.t.c.wheel.Now())
}
