package rpc

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/listen"
)

// Request is one call as a handler sees it. It is ended by exactly one of Reply,
// Fail and Ignore, from any goroutine; later ones are ignored and
// counted. If the connection is gone by then nothing is sent.
type Request struct {
	frame.Header

	// Args is the encoded argument. It lies in pooled memory and is valid until
	// the request is ended; the same holds for blobs decoded from it, so encode a
	// reply that points into it through Reply, which is done when it returns.
	Args []byte
	// Trailer is what Arion's own client has put behind the argument, and is valid for as long.
	Trailer []byte

	// Remote is the peer's address, for logs.
	Remote string

	conn  *conn
	route *route
	buf   *frameBuf
	cost  int64 // bytes taken from the server's budget
	spare int   // of them, for the reply
	start int64 // nanoseconds of the server's clock
	ended atomic.Bool
	wrote bool // see ReplyWritten

	hashless bool // see SupplyHash
	unjoined bool // see Unjoined

	deadline int64 // by the server's clock; 0 for none
}

// Deadline returns when the sender stops waiting, or the zero time if that is not known. The time that the
// request has spent in buffers is counted if the sender tells its clock.
func (r *Request) Deadline() time.Time {
	if r.deadline == 0 {
		return time.Time{}
	}
	return r.conn.srv.born.Add(time.Duration(r.deadline))
}

// Who is the caller, for questions to the Guard.
func (r *Request) Who() *auth.Caller { return r.conn.who }

// Decode reads the argument into m. Blobs in m alias Args.
func (r *Request) Decode(m frame.Message) error { return frame.Decode(r.Args, m) }

// DecodeOrFail reads the argument into m, or answers ERR_INVALID_PARAMETERS and
// returns false.
func (r *Request) DecodeOrFail(m frame.Message) bool {
	if err := r.Decode(m); err != nil {
		r.Fail(code.InvalidParameters)
		return false
	}
	return true
}

// Reply answers with a result. m is encoded before Reply returns. If there is no memory for a
// large one, the answer is ERR_BUSY.
func (r *Request) Reply(m frame.Message) {
	if r.claim() {
		r.conn.answer(r, code.OK, m)
	}
}

// ReplyWritten is Reply for a write that was carried out. Without memory for m the answer is
// ERR_TIMEOUT, "outcome unknown": clients take ERR_BUSY for a refusal, and would write twice.
func (r *Request) ReplyWritten(m frame.Message) {
	if r.claim() {
		r.wrote = true
		r.conn.answer(r, code.OK, m)
	}
}

// noMemory is the code that replaces a result for which there is none.
func (r *Request) noMemory() code.Code {
	if r.wrote {
		return code.Timeout
	}
	return code.Busy
}

// Fail answers with a frame error and no body. A code that some clients cannot
// read in a frame is replaced by one they can, unless the peer is a native one.
func (r *Request) Fail(c code.Code) { r.FailWith(c, nil) }

// FailWith is Fail with a body, which only Arion's own client reads.
func (r *Request) FailWith(c code.Code, m frame.Message) {
	if r.claim() {
		if r.hashless || (r.PartitionHash == 0 && r.conn.hashless.Load()) {
			c = forHashless(c)
		}
		r.conn.answer(r, r.readable(c), m)
	}
}

// Ignore ends the request without an answer.
func (r *Request) Ignore() {
	if r.claim() {
		r.conn.mu.Lock()
		r.conn.endLocked(r, 0)
		r.conn.mu.Unlock()
		r.route.countOutcome(outcomeIgnored)
		r.conn.release(r)
	}
}

// HostPorts reports whether this peer wants the optional host_port fields.
func (r *Request) HostPorts() bool {
	return r.Proto == frame.ProtoRDSN || r.conn.srv.opts.ThftHostPorts || r.conn.hostPorts.Load()
}

// KnowsHostPorts makes HostPorts true for all that follows on this connection: the
// request shows that its sender is young enough to read the fields.
func (r *Request) KnowsHostPorts() { r.conn.hostPorts.Store(true) }

// SupplyHash sets the partition hash that the sender has left at 0. That omission identifies Pegasus's
// published Python client, which drops the connection on an error name that it does not know. Fail
// therefore avoids such names, also in later requests of the connection that have no hash, such as scans.
func (r *Request) SupplyHash(hash uint64) {
	r.PartitionHash, r.hashless = hash, true
	r.conn.hashless.Store(true)
}

// PortOffset is what to add to the rpc ports of the servers that this peer is sent to.
func (r *Request) PortOffset() int {
	if o := &r.conn.srv.opts; listen.OnPort(r.conn.nc, o.AnonymousPort) {
		return o.AnonymousOffset
	}
	return 0
}

// FirstOf returns true only for the first call with this topic on the request's connection.
func (r *Request) FirstOf(topic int32) bool { return r.Due(topic, math.MaxInt64) }

// Due reports whether the peer is to be told about a topic: the first time, and again once the
// interval has passed. Different intervals are counted apart. The connection remembers every
// topic, so there must not be many.
func (r *Request) Due(topic int32, interval time.Duration) bool {
	c, n := r.conn, notice{topic, interval}
	c.mu.Lock()
	defer c.mu.Unlock()
	if last, ok := c.told[n]; ok && r.start-last < int64(interval) {
		return false
	}
	if c.told == nil {
		c.told = map[notice]int64{}
	}
	c.told[n] = r.start
	return true
}

type notice struct {
	topic    int32
	interval time.Duration
}

// Connected is when the peer sent the first bytes of its connection.
func (r *Request) Connected() time.Time { return r.conn.opened }

// Afford reserves additional bytes of the server's budget for a reply that is being built. Call it
// repeatedly as the reply grows. If it returns false, nothing more was reserved, and the handler
// should send what it has or fail. The reservation ends with the request.
func (r *Request) Afford(bytes int) bool {
	if bytes <= 0 {
		return true
	}
	r.conn.mu.Lock()
	defer r.conn.mu.Unlock()
	if !r.conn.takeLocked(int64(bytes), r.cost) {
		if r.conn.pendingLocked() > 0 {
			r.conn.overdrawn.Store(true)
		}
		return false
	}
	r.cost, r.spare = r.cost+int64(bytes), r.spare+bytes
	return true
}

// Overdrawn reports that the connection has no memory for a large reply until its peer reads
// earlier ones, or is closed. Handlers should then fail with ERR_BUSY before doing the work.
func (r *Request) Overdrawn() bool { return r.conn.overdrawn.Load() }

// claim reports whether the caller is the first to end the request.
func (r *Request) claim() bool {
	if r.ended.CompareAndSwap(false, true) {
		return true
	}
	r.conn.srv.metrics.duplicates.Inc()
	return false
}

// readable replaces a code that some clients cannot parse in a frame by one with the same retry
// behaviour.
func (r *Request) readable(c code.Code) code.Code {
	if r.Proto == frame.ProtoRDSN || c.FrameSafe() {
		return c
	}
	switch c.Class() {
	case code.ClassRetryElsewhere:
		return code.InvalidState
	case code.ClassRetryHere:
		return code.Busy
	default:
		return code.Unknown
	}
}

// forHashless replaces a code that is newer than the client of SupplyHash. Only a misrouted request gets
// a code that makes the client refresh its routes, since a refresh interrupts its other calls.
func forHashless(c code.Code) code.Code {
	switch {
	case c <= code.ClusterAlreadyExist: // it knows all of these
		return c
	case c == code.DiskInsufficient:
		return code.CapacityExceeded
	}
	switch c.Class() {
	case code.ClassRetryElsewhere:
		return code.ObjectNotFound
	case code.ClassRetryHere:
		return code.Busy
	case code.ClassUnknownOutcome:
		return code.Timeout
	default:
		return code.ServiceNotActive
	}
}
