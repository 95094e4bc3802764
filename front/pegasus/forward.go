package pegasus

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// When leadership moves, the clients for Go and Python hand the refusals of the former leader to
// their callers, Python's for up to two seconds. Yet only a refusal makes them ask for routes. So
// the former leader forwards their requests, and refuses a single one in the way that costs
// least: ERR_OBJECT_NOT_FOUND, which all but Python's repeat by themselves.
const (
	// settleTime is how long the meta servers are given to learn of a new leader. A client that was
	// sent to them sooner might get the old route again.
	settleTime = time.Second
	// remindEvery is the interval at which a connection that still uses the old route has one
	// request refused, to make its client refresh the route.
	remindEvery = 5 * time.Second
	// patience is for how long a request waits for a leader; clients wait about as long.
	patience = 2 * time.Second
	// forwardBytes is what a forwarded request costs beside the copy of its argument.
	forwardBytes = 8 << 10
)

// followLeader handles a refused request whose client connected before leadership moved away from
// this server. If it returns true, the request has been answered or is being forwarded; otherwise
// the caller must answer it. It does not block.
func (c *recordRequest) followLeader(refusal error) bool {
	if !keepsRoutes(c.Request) {
		return false
	}
	move, ok := c.records.router.Moved(c.request(), refusal)
	switch {
	case !ok || c.Connected().After(move.At):
		return false
	case !c.Afford(forwardBytes + len(c.Args)):
		c.Fail(code.ObjectNotFound)
	case c.kind.op == load.Scan: // relayScan has not found its cursor
		c.replyNoCursor()
	default:
		c.records.newCall(c.Request, c.kind).startForward(move.Request, move.Table) // c itself ends with its pass
	}
	return true
}

// startForward has the router forward the request in the background, and recycles c. Reads run
// concurrently. Writes queue in their lane, so that pipelined writes to a hash key stay in order.
func (c *recordRequest) startForward(r gate.Request, t *route.Description) {
	until := time.Now().Add(patience)
	task := func() {
		defer c.End()
		defer c.Rescue()
		if err := c.forward(r, t, until); err != nil {
			c.failHop(err)
		}
	}
	if !r.Op.Write() {
		go task()
		return
	}
	turn, leave := c.records.writes.Join(lane{c.Remote, c.PartitionHash})
	go func() {
		defer leave()
		<-turn
		task()
	}()
}

// forward answers the request, or returns an error.
func (c *recordRequest) forward(r gate.Request, t *route.Description, until time.Time) error {
	if time.Now().After(until) { // in its lane
		return kv.ErrNotLeader
	}
	if c.kind.op == load.MultiGet {
		if q, _ := c.Query(r.Slots); q != nil && c.asksUnhashed() { // no single shard has its records
			c.gather()
			return nil
		}
	}
	call := c.records.router.CallFor(r, c)
	call.Table = route.Named(t.Name) // which the leader checks: this server may not have heard of a swap
	call.Known, call.Until, c.forwarding = t, until, call
	err := c.records.router.Do(context.Background(), call)
	c.forwarding = nil
	call.Release()
	return err
}

// failHop answers a request that was to be forwarded with its error.
func (c *recordRequest) failHop(err error) {
	if gate.Elsewhere(err) {
		c.Fail(code.ObjectNotFound)
	} else {
		c.Refuse(err)
	}
}

// lane is the forwarded writes of one connection to one hash key, which keep their order among
// themselves. One that is refused, or that this server takes as leader again, does not wait for them.
type lane struct {
	remote string
	hash   uint64
}
