package gate

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
)

// Hop is a request that a Pass has rejected, on its way to the leader of its shard. Fronts whose clients
// route their own requests use it when a client's routes are out of date.
type Hop struct {
	// Request is run again as it is, except that it is never Stale. If its Table is 0, Named selects the
	// table. With Onward a range is routed by its lower bound, and ends its page where that shard ends.
	// A *kv.Drop goes to the shard of the first slot, and is left with the end of that shard's slots.
	Request
	// Rejection is the error of the attempt on this server, if there was one.
	Rejection error
	// Until is the time of the last attempt. At least one is made.
	Until time.Time
	// Stopped, if set, ends the attempts early by returning true.
	Stopped func() bool
	// Once says that the write has an id (kv.Once), so that it is repeated when its outcome is unknown.
	// Until is then extended to DoubtPatience.
	Once bool
	// Busy says to wait for room as well as for a leader, for clients that never try again.
	Busy bool
	// Known, if set, is the table, which then need not be looked up.
	Known *Description

	// Leader is set to the address of the server that has answered, or "" for this one.
	Leader string
}

// Forward runs a request as a Call, at whichever server leads its shard, and waits for it. The Caller supplies
// the operand and is given the result as by a Pass, but on this goroutine. Errors are returned instead, as
// described at Result.Err, and End is not called.
//
// The functions of a query run here, on the rows that the leader has sent. A range leaves no cursor behind,
// even if it is Open: it is kv.Incomplete, and continues at Rows.Next.
func (g *Gate) Forward(ctx context.Context, h *Hop, caller Caller) error {
	if h.Rejection != nil && !h.policy().covers(h.Rejection) {
		return h.Rejection
	}
	c := g.calls.Get().(*Call)
	defer g.recycle(c)
	c.state.ctx = ctx
	query, err := c.adopt(h, caller)
	switch {
	case err != nil:
		return err
	case c.Op.Write() && !c.Write.Valid(): // it cannot be encoded, and a Pass answers it like this
		c.Outcome.Status = kv.Invalid
	case !c.Op.Write() && !c.Op.Point() && query == nil:
		c.Status = kv.Invalid
	default:
		c.begin(time.Now(), nil)
		if <-c.state.done; c.Err != nil {
			return c.Err
		}
		h.Leader = c.state.leader
	}
	return c.deliver(query, caller)
}

func (h *Hop) policy() retryPolicy {
	p := policyOf(h.Op)
	if h.Once {
		p |= retryUnanswered
	}
	if h.Busy {
		p |= retryBusy
	}
	return p
}

// adopt makes c the Call for a hop. It returns the caller's own query, of which c.Query is the part that can be sent.
func (c *Call) adopt(h *Hop, caller Caller) (query kv.Query, err error) {
	s := &c.state
	s.hop, s.request = h, h.Request
	s.request.Stale, s.request.retries = false, h.policy()
	if !h.Heartbeat {
		s.deadline = h.Deadline
	}
	c.Who, c.Peer, c.Op, c.Table, c.Afford = h.Who, caller.Peer(), h.Op, TableRef{id: h.Table}, caller.Afford
	if h.Table == 0 {
		c.Table = Named(string(h.Named))
	}
	if t, ok := caller.(traced); ok {
		c.Trace = t.TraceParent()
	}
	switch {
	case c.Op.Write():
		c.Write, err = caller.Write()
	case c.Op.Point():
		c.Key, err = caller.Key()
	default:
		query, err = caller.Query(h.Slots)
		c.Query, s.request.Paged = withoutLocalParts(query)
		want := kv.WantOf(query)
		c.CountOnly = want != nil && want.As == nil
		if _, ok := query.(*kv.Find); ok { // its slots are those of one shard, so the front must divide it anew
			s.request.retries &^= retrySplit
		}
	}
	return query, err
}

// recycle returns the Call of a hop to the pool, without anything that belongs to its request.
func (g *Gate) recycle(c *Call) {
	c.reset(context.Background(), g, true)
	c.Who, c.Key, c.Write, c.Query, c.Trace, c.Afford, c.CountOnly = nil, nil, nil, nil, nil, nil, false
	c.state.local.reply = reuse(c.state.local.reply)
	g.calls.Put(c)
}

// Moved reports whether a request was refused because this server has given up the leadership of
// its shard, and when it did. It consults the host's record of past leaderships, so it works even
// after the replica has left the node.
//
// It is false for refusals that the new leader would repeat, and for callers who may not know of
// the table.
func (g *Gate) Moved(r Request, refusal error) (h Hop, at time.Time, ok bool) {
	if !Elsewhere(refusal) {
		return h, at, false
	}
	for _, led := range g.host.Tenures(r.Table) {
		slots := led.Route.Slots(r.Partition)
		slot := r.slotIn(slots)
		if !slots.Valid() || !led.Slots.Has(slot) {
			continue
		}
		meant := led.Table.Settings.Deny.Reconfigure || led.Leading && errors.Is(refusal, kv.ErrForeign) // any leader would say so
		r.Table, r.Slots = led.Table.ID, slots
		return Hop{Request: r, Known: led.Table}, led.Until, !meant && g.Knows(r.Who, led.Table.Name) == nil
	}
	return h, at, false
}
