package route

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// Peers is the router's way to the other servers. Package peer implements it.
type Peers interface {
	// NewLink returns a Link whose results go to r.
	NewLink(r Receiver) Link
	// Tables asks the meta servers for all tables that clients can use.
	Tables() ([]*Description, error)
	// Routes asks the meta servers for the servers of a table, and leaves Routes.Table nil. The error is
	// ErrNoTable if there is none.
	Routes(table string) (Routes, error)
}

// Link carries requests to Router.Serve of other servers, one at a time.
type Link interface {
	// Send does not wait, and does not keep the request.
	Send(address string, request []byte, timeout time.Duration)
}

// Receiver takes the results of a Link. Its methods must not block.
type Receiver interface {
	// Receive is called once for each request. The reply is valid during the call only. An error wraps
	// kv.ErrTimeout if the request may have been run, kv.ErrNotLeader if the server was not reached, and
	// kv.ErrBusy if too many requests wait for it.
	Receive(reply []byte, err error)
	// Abandon reports whether to stop waiting for a slow reply.
	Abandon() bool
}

// CallReceiver is the Receiver of a forwarded Call. A Link uses it to keep reads from waiting behind writes.
type CallReceiver interface {
	Receiver
	// Writes reports whether the present request is a write.
	Writes() bool
}

// forward sends the call to the leader of its shard. Gossip names it, or else the meta servers do. Unless nearest is
// empty, the call goes there instead.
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
	timeout := max(AnswerTimeout, rt.patience)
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

// receiver is a Call as the Receiver of its Link.
type receiver Call

// affordFrom is the size from which the reply to a read is charged to the client's memory.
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

// Abandon implements Receiver. A leader that is only slow is waited for, since a request that was sent
// again would queue up behind itself.
func (r *receiver) Abandon() bool {
	s := &r.state
	now := s.router.ShardAt(s.table.ID, s.slot).Leader
	return s.ctx.Err() != nil || now != s.known && now != s.leader
}

// Forwarded is a request that another server has sent through its Link. The sender must be a server of
// the cluster, because the request says who its client is.
type Forwarded interface {
	Overdrawn() bool
	Afford(bytes int) bool
	Queue(task func())
	// Payload is the request. It is valid until Answer.
	Payload() []byte
	// Answer sends the reply, and does not keep it. wrote says that a write may have been applied, so the
	// sender must not be told otherwise if the reply cannot be sent.
	Answer(reply []byte, wrote bool)
}

// timed is a Forwarded that knows its deadline better than its payload does, having counted the time in buffers.
type timed interface{ Deadline() time.Time }

// Serve runs forwarded requests that have arrived together. It does not wait, and forwards none again.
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

// remote is the execution of another server's Call.
type remote struct {
	execution
	pool   *sync.Pool
	from   sender
	head   requestHead
	writes kv.Decoder
}

// sender is the Connection of a remote. It has the memory of the other server, and the address of its client.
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

// decode fills in the head and the execution.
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
		return kv.ErrUnknown // the sender looks the table up again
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
