package client

import (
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

// A write gets a new id for each attempt until one may have been applied. From then on it keeps that id, and the
// servers answer with the first outcome. See docs/design/0060-write-ids.md.

// setTermsLocked puts the terms of the next attempt behind the request, if the cluster knows terms.
func (c *pendingCall) setTermsLocked(now wheel.Time) {
	if !release.WriteIDs.In(c.snap.Level) && !c.snap.Simulated {
		c.t.route.Recheck(c.snap)
		if c.termsAt == 0 { // otherwise a meta server is behind: levels never go back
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
		c.terms.ID = c.t.c.ids.Next(c.clock.UnixMS(now), time.Duration(c.deadline-now))
	}
	if c.terms.NoTerms() {
		return
	}
	if c.termsAt == 0 {
		c.termsAt = len(c.frame)
	}
	request := c.frame[:c.termsAt]
	if c.attempts > 0 && len(c.frame) >= mux.BulkFrame { // a connection may still be reading it
		request = slices.Clip(request)
	}
	c.frame = frame.FinishTrailer(kv.AppendTerms(request, &c.terms), c.termsAt)
}

// identifiedLocked reports whether the servers would recognise a retry.
func (c *pendingCall) identifiedLocked() bool { return !c.terms.ID.IsZero() }

// outwaitsLocked reports whether a write that may have been applied goes on after a refusal that would end a first
// attempt. A full disk or a denial says nothing about the earlier attempt, and may end while the servers know the id.
func (c *pendingCall) outwaitsLocked(refusal code.Code, now wheel.Time) bool {
	switch {
	case !c.maybe || refusal != code.DiskInsufficient && refusal != code.OperationDisabled:
		return false
	case c.op == &opTransaction: // whose deadline is within the life of its id
		return true
	}
	return c.identifiedLocked() && c.clock.UnixMS(now) < c.terms.ID.UntilMS()
}

var errIDTooOld = &code.Error{Code: code.Timeout,
	Hint: "the servers can no longer determine whether the write was applied"}

// untimelyAndUnlock follows the refusal of an id by the shard's clock, which the body tells.
func (c *pendingCall) untimelyAndUnlock(body []byte) {
	var nowMS base.Int64
	if c.maybe || wire.Decode(body, &nowMS) != nil {
		c.failAndUnlock(errIDTooOld)
		return
	}
	c.clock = c.t.route.SetClock(nowMS.V)
	c.dispatchAndUnlock(c.t.c.wheel.Now())
}
