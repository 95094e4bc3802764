package route

import (
	"context"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// CallFor returns a Call for a request that a Pass has rejected. Fronts whose clients route their own requests use
// it when a client's routes are out of date. The front may set Until, Stopped, Once, Busy, Rejection and Known, runs
// the call, and then calls Release.
//
// The request is run again as it is, except that it is never Stale. Named, if set, selects the table. With
// Onward a range is routed by its lower bound, and ends its page where that shard ends. A *kv.Drop goes to the shard
// of the first slot, and is left with the end of that shard's slots.
//
// The caller supplies the operand and is given the result as by a Pass, but on the goroutine of Do. An error is left
// in Result.Err instead, and End is not called. The functions of a query run here, on the rows that the leader has
// sent. A range leaves no cursor behind, even if it is Open: it is kv.Incomplete, and continues at Rows.Next.
func (rt *Router) CallFor(r gate.Request, caller gate.Caller) *Call {
	c := rt.calls.Get().(*Call)
	c.Caller, c.state.header = caller, r
	c.Who, c.Peer, c.Op, c.Table, c.Afford = r.Who, caller.Peer(), r.Op, TableRef{id: r.Table}, caller.Afford
	if r.Table == 0 || len(r.Named) > 0 {
		c.Table = Named(string(r.Named))
	}
	if !r.Heartbeat {
		c.Deadline = r.Deadline
	}
	if t, ok := caller.(gate.Traced); ok {
		c.Trace = t.TraceParent()
	}
	return c
}

// WhileNamed makes a Call of CallFor, whose request has a table's id, fail unless that table still has the name. The
// leader checks it, so a server that has not heard of a swap cannot take a client to the wrong table.
func (c *Call) WhileNamed(name string) { c.Table, c.onlyTable = Named(name), c.state.header.Table }

// OnlyTable makes a Call fail with kv.ErrOutdated if its Table no longer stands for the one with this id. It keeps the
// calls of one operation with one table.
func (c *Call) OnlyTable(id int32) { c.onlyTable = id }

// Release returns a Call of CallFor to its pool, without anything that belongs to its request.
func (c *Call) Release() {
	s := &c.state
	c.Who, c.Key, c.Write, c.Query, c.Trace, c.Afford, c.CountOnly = nil, nil, nil, nil, nil, nil, false
	c.Caller, c.Deadline, c.Until, c.Stopped, c.Once, c.Busy, c.Rejection, c.Known = nil, time.Time{}, time.Time{}, nil, false, false, nil, nil
	c.Needs, c.Stage, c.onlyTable, c.Riders = 0, gate.Fresh, 0, nil
	c.reset(context.Background(), s.router, true)
	s.header, s.local.reply = gate.Request{}, reuse(s.local.reply)
	s.router.calls.Put(c)
}

// takeOperand obtains the request and the operand of a call that has a Caller. If the call is not ready to be run,
// it has an error or the status kv.Invalid.
func (c *Call) takeOperand() (ready bool, err error) {
	s := &c.state
	s.request = s.header
	switch s.request.Stale = false; {
	case c.Op.Write():
		if c.Write, err = c.Caller.Write(); err == nil && !c.Write.Valid() { // it cannot be encoded, and a Pass answers it like this
			c.Outcome.Status = kv.Invalid
			return false, nil
		}
	case c.Op.Point():
		c.Key, err = c.Caller.Key()
	default:
		if s.callerQuery, err = c.Caller.Query(s.request.Slots); s.callerQuery == nil {
			c.Status = kv.Invalid
			return false, err
		}
		c.Query, s.request.Paged = withoutLocalParts(s.callerQuery)
		want := kv.WantOf(s.callerQuery)
		c.CountOnly = want != nil && want.As == nil
		if _, ok := s.callerQuery.(*kv.Find); ok { // its slots are those of one shard, so the front must divide it anew
			s.retries &^= retrySplit
		}
	}
	return err == nil, err
}

// deliver gives the result of a call to its Caller, if it has both.
func (c *Call) deliver() {
	switch {
	case c.Caller == nil || c.Err != nil:
	case c.Op.Write():
		if c.Err = gate.CheckUpdate(c.Write, &c.Outcome); c.Err == nil {
			c.Caller.Written(c.Outcome)
		}
	case c.Op.Point():
		c.Caller.Found(c.Status, &c.Record, c.NowSec)
	default:
		c.Caller.Rows(c.replay(c.state.callerQuery))
	}
}
