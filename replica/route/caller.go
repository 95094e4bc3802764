package route

import (
	"context"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// CallFor returns a Call for a request that a gate.Pass has rejected. Fronts whose clients do their own routing
// use CallFor when a client's routes are out of date. The front may set the Call's fields Until, Stopped, Once,
// Busy, Rejection and Known. The front then runs the call, and finally calls Release.
//
// The request is rerun unchanged, except that r.Stale is ignored. If r.Named is set, it selects the table. If
// r.Onward is set, a range is routed by its lower bound, and the page ends at the end of that shard. A *kv.Drop
// goes to the shard that owns its first slot, and is updated with the end of that shard's slot range.
//
// The gate.Caller supplies the operand and receives the result in the same way as with a Pass, but on the
// goroutine that calls Do. Errors are returned in Result.Err instead, and the Caller's End method is not called.
// A query's callbacks run on this server, on the rows that the leader returned. A range never leaves a cursor
// open, even if its Open field is set. Instead, the range ends with kv.Incomplete, and can be continued at
// Rows.Next.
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

// WhileNamed makes the call fail unless its table still has the given name. It is for a Call that was returned
// by CallFor, and whose request identifies the table by ID. The leader performs the check, so a server that has
// missed a table swap cannot send a client to the wrong table.
func (c *Call) WhileNamed(name string) { c.Table, c.onlyTable = Named(name), c.state.header.Table }

// OnlyTable makes the Call fail with kv.ErrOutdated if its Table no longer resolves to the table with this
// ID. Use it to keep all calls of one operation on the same table.
func (c *Call) OnlyTable(id int32) { c.onlyTable = id }

// Release clears all request data from a Call obtained from CallFor, and returns the Call to its pool.
func (c *Call) Release() {
	s := &c.state
	c.Who, c.Key, c.Write, c.Query, c.Trace, c.Afford, c.CountOnly = nil, nil, nil, nil, nil, nil, false
	c.Caller, c.Deadline, c.Until, c.Stopped, c.Once, c.Busy, c.Rejection, c.Known = nil, time.Time{}, time.Time{}, nil, false, false, nil, nil
	c.Needs, c.Stage = 0, gate.Fresh
	c.onlyTable, c.Combined = 0, nil
	c.reset(context.Background(), s.router, true)
	s.header, s.local.reply = gate.Request{}, reuse(s.local.reply)
	s.router.calls.Put(c)
}

// takeOperand fetches the request and the operand from the call's Caller. If the call cannot be run, it
// returns false, with either an error or the status set to kv.Invalid.
func (c *Call) takeOperand() (ready bool, err error) {
	s := &c.state
	s.request = s.header
	switch s.request.Stale = false; {
	case c.Op.Write():
		// it cannot be encoded, so give the same result that a Pass would
		if c.Write, err = c.Caller.Write(); err == nil && !c.Write.Valid() {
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
		// a Find covers one shard's slots, so after a split the front must divide it again
		if _, ok := s.callerQuery.(*kv.Find); ok {
			s.retries &^= retrySplit
		}
	}
	return err == nil, err
}

// deliver passes the call's result to its Caller. It does nothing if there is no Caller or the call failed.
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
