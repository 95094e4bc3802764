package route

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// Peers is the router's interface to the other servers. Package peer implements it.
type Peers interface {
	// NewLink returns a Link that delivers its results to r.
	NewLink(r Receiver) Link
	// Tables asks the meta servers for all tables that clients can use.
	Tables() ([]*Description, error)
	// Routes asks the meta servers which servers hold a table's shards. It leaves Routes.Table nil. It returns
	// ErrNoTable if the table does not exist.
	Routes(table string) (Routes, error)
}

// A Link sends requests, one at a time, to Router.Serve on other servers.
type Link interface {
	// Send sends a request without waiting for the reply. It does not retain request.
	Send(address string, request []byte, timeout time.Duration)
}

// A Receiver receives the results of a Link. Its methods must not block.
type Receiver interface {
	// Receive is called once for each request. reply is valid only during the call. An error wraps
	// kv.ErrTimeout if the request may have been executed, kv.ErrNotLeader if the server was unreachable, and
	// kv.ErrBusy if too many requests are already waiting for that server.
	Receive(reply []byte, err error)
	// Abandon reports whether to stop waiting for a slow reply.
	Abandon() bool
}

// CallReceiver is the Receiver of a forwarded Call. A Link uses it to keep reads from waiting behind writes.
type CallReceiver interface {
	Receiver
	// Writes reports whether the current request is a write.
	Writes() bool
	// Client returns the address of the client connection on which the current request arrived.
	Client() string
}

// forward sends the call to the leader of its shard. The leader's address comes from gossip or, failing that,
// from the meta servers. If the nearest argument is not empty, the call is sent to that address instead.
func (c *Call) forward(now time.Time, nearest string) {
	s := &c.state
	rt := s.router
	s.known = rt.ShardAt(s.table.ID, s.slot).Leader
	if s.leader = cmp.Or(nearest, s.known); s.leader == "" {
		s.leader = rt.tables.leader(s.table.ID, s.slot)
	}
	if s.leader == "" {
		c.failed(kv.ErrNotLeader, false)
		return
	}
	timeout := max(AnswerTimeout, rt.txnTimeout)
	if !s.deadline.IsZero() {
		timeout = s.deadline.Sub(now)
	}
	if nearest != "" && nearest != s.known {
		timeout = min(timeout, followerTimeout)
	}
	if s.link == nil {
		s.link = rt.peers.NewLink((*receiver)(c))
	}
	rt.forwarded.Inc()
	s.buf = c.appendRequest(s.buf[:0], timeout)
	s.link.Send(s.leader, s.buf, timeout)
}

// receiver adapts a Call to the Receiver interface, for its Link.
type receiver Call

// affordFrom is the minimum size at which the reply to a read is charged to the client's memory.
const affordFrom = 32 << 10

// Receive implements Receiver.
func (r *receiver) Receive(reply []byte, err error) {
	c := (*Call)(r)
	switch s := &c.state; {
	case err != nil:
		c.failed(err, false)
	case len(reply) >= affordFrom && !c.Op.Write() && !s.local.Afford(len(reply)):
		c.finish(fmt.Errorf("%w: not enough memory for a reply of %d bytes", kv.ErrBusy, len(reply)))
	default:
		s.buf = append(s.buf[:0], reply...)
		c.answered(s.buf)
	}
}

// Writes implements CallReceiver.
func (r *receiver) Writes() bool { return r.Op.Write() }

// Client implements CallReceiver.
func (r *receiver) Client() string { return r.Peer }

// Abandon implements Receiver. It keeps waiting for a leader that is merely slow, because a resent request
// would only queue up behind the original.
func (r *receiver) Abandon() bool {
	s := &r.state
	now := s.router.ShardAt(s.table.ID, s.slot).Leader
	return s.ctx.Err() != nil || now != s.known && now != s.leader
}

// Forwarded is a request that another server has sent through a Link. The sender must be a server of this
// cluster, because the client identity in the request is trusted.
type Forwarded interface {
	Overdrawn() bool
	Afford(bytes int) bool
	Queue(task func())
	// Payload returns the encoded request. It is valid until Answer is called.
	Payload() []byte
	// Answer sends the reply, and does not retain it. wrote is set if a write may have been applied. In that
	// case, if the reply cannot be sent, the sender must not receive an error that implies the write failed.
	Answer(reply []byte, wrote bool)
}

// timed is implemented by a Forwarded whose deadline is more accurate than the one in its payload, because it
// accounts for the time spent in buffers.
type timed interface{ Deadline() time.Time }

// Serve runs forwarded requests that arrived together. It does not wait for them, and never forwards them
// again.
func (rt *Router) Serve(requests ...Forwarded) {
	now := time.Now()
	var b *gate.Burst
	if len(requests) > 1 {
		b = gate.NewBurst(now)
		defer b.Answer()
	}
	for _, from := range requests {
		if isQuestion(from.Payload()) {
			go rt.answer(from)
		} else {
			rt.newRemote(from).serve(now, b)
		}
	}
}

// A remote is the execution of a Call that another server has forwarded.
type remote struct {
	execution
	pool   *sync.Pool
	from   sender
	head   requestHead
	writes kv.Decoder
}

// sender is the gate.Connection of a remote. It uses the forwarding server's memory budget, but reports the
// original client's address.
type sender struct {
	Forwarded
	client []byte
}

func (s *sender) Peer() string { return string(s.client) }

func (rt *Router) newRemote(from Forwarded) *remote {
	r, ok := rt.remotes.Get().(*remote)
	if !ok {
		r = &remote{pool: &rt.remotes}
		r.bind(rt, &r.from, r.executed)
	}
	r.from.Forwarded = from
	return r
}

func (r *remote) serve(now time.Time, b *gate.Burst) {
	if err := r.decode(now); err != nil {
		r.err, r.operands = err, operands{}
		r.executed()
		return
	}
	r.from.client = r.head.peer
	r.enter(r.head.Request, now, b)
}

// decode decodes the request into r.head and r.execution.
func (r *remote) decode(now time.Time) error {
	rt, h := r.router, &r.head
	operand, err := h.decode(r.from.Payload(), now)
	if err == nil {
		h.Who, err = rt.delegates.Caller(h.identity)
	}
	if err == nil {
		err = r.decodeOperand(operand)
	}
	if err != nil {
		return fmt.Errorf("%w: the leader cannot decode the forwarded request, and may be running a different release: %w",
			kv.ErrInvalid, err)
	}
	if from, ok := r.from.Forwarded.(timed); ok && !from.Deadline().IsZero() {
		h.Deadline = from.Deadline()
	}
	if route := rt.host.Route(h.Table); route != nil && len(h.value) > 0 && !selects(route.Table, h.setting, h.value) {
		return kv.ErrUnknown // makes the sender look up the table again
	}
	if r.retries, r.countOnly, r.trace = h.retries, h.countOnly, h.trace; h.Routed {
		_, err = r.slot(h.Op)
	}
	return err
}

func (r *remote) decodeOperand(b []byte) (err error) {
	switch r.operands = (operands{}); {
	case r.head.Op.Write():
		r.write, err = r.writes.Decode(b)
	case r.head.Op.Point():
		r.key = b
	default:
		r.query, err = r.queries.Decode(b)
	}
	return err
}

func (r *remote) executed() {
	if r.err != nil {
		r.reply = appendError(r.reply[:0], r.err)
	}
	r.from.Answer(r.reply, r.head.Op.Write() && (r.err == nil || kv.Class(r.err) == kv.ErrTimeout)) //nolint:errorlint // Class returns the sentinel
	r.from, r.head, r.reply = sender{}, requestHead{}, reuse(r.reply)
	r.pool.Put(r)
}
