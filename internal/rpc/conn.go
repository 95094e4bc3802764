package rpc

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/socket"
)

// conn is one framed connection.
//
// Its reading goroutine owns in, kind, batch, spin, readAt, transit and the fields of its
// deadline. Whoever holds writing owns the bytes of sending, direct and
// writeDeadline.
//
// A burst is the handling of all complete frames in the input buffer. Times of type int64 are
// readings of Server.now. Memory accounting is described in memory.go.
type conn struct {
	srv    *Server
	nc     net.Conn
	remote string
	who    *auth.Caller
	slot   auth.Slot
	lapsed bool          // the caller's token is no longer valid, or see Request.HangUp
	room   chan struct{} // wakes the reading goroutine when it waits

	negotiation Handler  // see Options.Negotiate; owned by the reading goroutine
	identity    identity // owned by the reading goroutine

	in           inbuf
	kind         frame.Kind
	wanted       int   // length of the frame at the front, 0 while unknown
	partialSince int64 // when the frame at the front began, or last grew by minMove; 0 for none
	partialLen   int   // its length then
	armed        bool  // a read deadline is set
	burstSince   int64 // written under mu
	batch        gathered
	requests     int // in the last burst
	spin         *socket.Spinner
	readAt       int64 // when the buffered frames were read
	transit      overload.Transit

	direct        *socket.Direct
	writeDeadline int64
	watchdog      *time.Timer  // see writeTLS
	pieceSince    atomic.Int64 // when its present write began; 0 for none

	mu         sync.Mutex
	out        []byte   // encoded small replies
	idle       []byte   // spare buffer that becomes the next out
	large      [][]byte // encoded large replies
	largeBytes int
	ahead      int    // so many buffers of large are sent before out
	sending    []byte // what is being written
	sent       int    // bytes of sending already written
	writing    bool   // somebody writes, or will for certain
	burst      bool   // the reading goroutine will flush
	queue      []queued
	queueing   bool // a goroutine is draining the queue
	waiting    bool // the reading goroutine waits on room
	stopping   bool // read no more: the server closes
	closed     bool
	inFlight   int
	lent       atomic.Int64     // bytes of the server's budget for in and idle beyond what every connection has
	kept       int              // part of lent: the largest idle
	holds      int64            // bytes of the server's budget for requests and output
	taken      int64            // bytes of output that the peer's side has ever taken
	hostPorts  atomic.Bool      // see Request.KnowsHostPorts
	hashless   atomic.Bool      // see Request.SupplyHash
	told       map[notice]int64 // when each notice was last due, see Request.Due; under mu
	opened     time.Time
	overdrawn  atomic.Bool // there was no memory for a reply, and the peer has read nothing since; or closed
}

func newConn(s *Server, nc net.Conn, first []byte) *conn {
	socket.LimitUnsent(nc, unsentBytes)
	c := &conn{
		srv: s, nc: nc, kind: frame.Detect(first), burstSince: s.now(), remote: remoteOf(nc), who: s.opts.Guard.Connected(nc), room: make(chan struct{}, 1),
		spin: s.spinners.New(nc), direct: socket.NewWriter(nc), opened: time.Now(),
	}
	c.in.received(copy(c.in.room(0), first))
	s.metrics.bytesIn.Add(float64(len(first)))
	return c
}

func remoteOf(nc net.Conn) string {
	if a := nc.RemoteAddr(); a != nil {
		return a.String()
	}
	return ""
}

// Run implements listen.Session.
func (c *conn) Run() {
	defer c.srv.forget(c)
	defer c.srv.opts.Guard.Vacate(&c.slot)
	defer c.forgetBuffers()
	defer c.join()
	defer func() {
		if v := recover(); v != nil {
			c.srv.panicked("connection", v)
			c.abort(closeInternal)
		}
	}()
	reason := closeReason("")
	for reason == "" {
		if reason = c.handleBuffered(); reason == "" && c.lapsed {
			reason = closePeer // once all is answered; the client logs in again
		} else if reason == "" {
			reason = c.fill()
		}
	}
	c.finish(reason)
}

// handleBuffered dispatches the complete frames of the input buffer.
func (c *conn) handleBuffered() closeReason {
	c.beginBurst()
	c.readAt = c.burstSince
	defer c.flush()
	for c.requests = 0; ; c.requests++ {
		n, reason := c.nextFrame()
		if n == 0 || reason != "" {
			return reason
		}
		now := c.srv.now()
		paid, reason := c.admit(int64(n+requestCost), now)
		if reason != "" {
			return reason
		}
		if reason = c.dispatch(n, paid, now); reason != "" {
			return reason
		}
	}
}

// nextFrame returns the length of the first buffered frame, or 0 if it is incomplete. The announced
// length is checked as soon as the header has arrived, before memory is spent on the body.
func (c *conn) nextFrame() (int, closeReason) {
	b := c.in.unread()
	c.wanted = 0
	if len(b) < 4 {
		return 0, ""
	}
	if frame.Detect(b[:4]) != c.kind {
		return 0, closeMagic
	}
	n, _, err := frame.RequestSize(b)
	if err != nil {
		return 0, c.broken(err)
	}
	if n > auth.StrangerBytes && c.srv.opts.Guard.Stranger(c.who) {
		return 0,
			c.broken(fmt.Errorf("a request of %d bytes is too large for a caller that is unauthenticated or has no rights", n))
	}
	c.wanted = n
	if n == 0 || n > len(b) {
		return 0, ""
	}
	return n, ""
}

// dispatch consumes the first buffered frame, of n bytes, and runs its handler. admit must have
// counted it. paid tells whether the memory budget covered it; if not, the answer is ERR_BUSY. A
// non-empty result closes the connection.
func (c *conn) dispatch(n int, paid bool, now int64) closeReason {
	r := &Request{Remote: c.remote, conn: c, buf: c.takeFrame(n), start: now, unjoined: c.identity.unjoined()}
	if paid {
		r.cost = int64(n + requestCost)
	}
	header, args, err := frame.ParseRequest(r.buf.b)
	if err != nil && !errors.Is(err, frame.ErrNoArgs) {
		r.buf.release()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.endLocked(r, 0)
		return c.broken(err)
	}
	r.Header = header
	if r.Args, r.Trailer = header.CutTrailer(args); r.Trailer != nil {
		r.Reroutes = true // which a traced request cannot say
	}
	r.deadline = c.deadlineOf(&r.Header, now)
	r.route = c.srv.routeOf(r.Name)
	switch {
	case !paid:
		r.Fail(code.Busy)
	case r.route.handler == nil && r.route.batch == nil:
		r.Fail(code.HandlerNotFound)
	case c.identity.outdated() && r.Name != frame.RPCArionMetas:
		r.HangUp()
		r.Fail(code.ServiceNotActive)
	case c.srv.opts.Guard.Restricts(c.who) && c.refuses(r):
	case err != nil:
		r.Fail(code.InvalidParameters)
	case c.srv.opts.Mux.misnamed(r):
		r.Fail(code.ObjectNotFound)
	case r.route.batch != nil:
		c.gather(r)
	default:
		c.call(r)
	}
	return ""
}

// deadlineOf returns when the sender of a request stops waiting, or 0 if that is not known.
func (c *conn) deadlineOf(h *frame.Header, now int64) int64 {
	timeout := h.Timeout()
	if timeout == 0 {
		return 0
	}
	if sent, ok := h.Sent(); ok {
		return max(int64(c.transit.Deadline(sent, timeout, time.Duration(now))), 1)
	}
	return c.readAt + int64(timeout)
}

// takeFrame consumes the first n buffered bytes and returns them in memory that the request owns. A
// large frame takes over the input buffer; a small one is copied.
func (c *conn) takeFrame(n int) *frameBuf {
	c.partialSince = 0
	if b := c.in.take(n); b != nil {
		return &frameBuf{b: b, class: unpooled}
	}
	buf := newFrameBuf(c.in.unread()[:n])
	c.in.advance(n)
	return buf
}

func (c *conn) call(r *Request) {
	defer r.Rescue()
	r.route.handler(r)
}

// broken closes a connection whose bytes make no frame.
func (c *conn) broken(err error) closeReason {
	c.srv.throttle.Log(c.log().WithError(err), logrus.InfoLevel, string(closeFrame), "closing connection: broken frame")
	return closeFrame
}

func (c *conn) log() *logrus.Entry { return c.srv.opts.Log.WithField("remote", c.remote) }

// beginBurst makes replies gather until flush.
func (c *conn) beginBurst() {
	now := c.srv.now()
	c.mu.Lock()
	c.burstSince, c.burst = now, true
	c.mu.Unlock()
}

// admit counts a request as in flight and charges n bytes for it. It provides backpressure by
// blocking while hasRoomLocked is false. It also flushes replies that have reached flushBytes or
// flushAfter, so that the first replies of a long burst do not wait for the last.
func (c *conn) admit(n, now int64) (paid bool, reason closeReason) {
	c.mu.Lock()
	waiting := c.waitingLocked()
	long := now-c.burstSince > int64(flushAfter)
	due := long || waiting >= flushBytes || waiting >= flushAloneBytes && c.spin.Alone()
	if !due && c.hasRoomLocked(n) {
		paid = c.enterLocked(n)
		c.mu.Unlock()
		return paid, ""
	}
	c.mu.Unlock()

	if c.flush(); long {
		runtime.Gosched() // Go would give each busy connection 10 ms, and raft's heartbeats would wait for them all
	}
	c.wait(func() bool { return c.hasRoomLocked(n) }, nil)
	if reason = c.stopReason(); reason != "" {
		return false, reason
	}
	c.beginBurst()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.enterLocked(n), ""
}

// hasRoomLocked reports whether the connection may start a request of n bytes. A connection that
// holds memory waits until enough is available. One that holds none has nothing of its own to wait
// for, so its request proceeds and is answered with ERR_BUSY if it does not fit.
func (c *conn) hasRoomLocked(n int64) bool {
	o := &c.srv.opts
	if c.inFlight >= o.MaxInFlightPerConn || len(c.queue) >= maxQueue || !c.readsLocked() {
		return false
	}
	return c.holds == 0 || c.srv.budget.Fits(c.holds, n, c.taken >= provenReaderBytes)
}

// enterLocked counts a request as in flight, and reports whether the budget covers its n bytes. A
// large frame takes the input buffer with it, so what was already charged for that buffer moves
// from lent to holds, and only the difference is acquired.
func (c *conn) enterLocked(n int64) (paid bool) {
	c.inFlight++
	if size := int64(len(c.in.b)); size > maxReadBuf {
		c.lent.Add(-size)
		c.holds += size
		if paid = c.takeLocked(n-size, size); !paid {
			c.countLocked(-size)
		}
		return paid
	}
	return c.takeLocked(n, 0)
}

// stopReason returns why the reading goroutine has to end, or "" if it may go on.
func (c *conn) stopReason() closeReason {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return closePeer // counted already by whoever closed it
	case c.stopping:
		return closeShutdown
	default:
		return ""
	}
}

// wait blocks the reading goroutine until done returns true, the connection is closed, or timer
// fires. done is called with c.mu held. Stop ends the wait only if timer is nil, which lets finish
// wait for replies during a shutdown.
func (c *conn) wait(done func() bool, timer <-chan time.Time) {
	for {
		c.mu.Lock()
		c.waiting = !done() && !c.closed && (!c.stopping || timer != nil)
		waiting := c.waiting
		c.mu.Unlock()
		if !waiting {
			return
		}
		select {
		case <-c.room:
		case <-timer:
			return
		}
	}
}

// notifyLocked lets the reading goroutine look again.
func (c *conn) notifyLocked() {
	if !c.waiting {
		return
	}
	select {
	case c.room <- struct{}{}:
	default:
	}
}

// finish closes the connection after reading has stopped. How long it waits for replies depends on
// the reason: up to lingerTimeout if the peer stopped sending, until aborted during a shutdown, and
// otherwise up to a second for output already being written.
func (c *conn) finish(reason closeReason) {
	switch reason {
	case closePeer:
		c.wait(c.idleLocked, time.After(lingerTimeout))
	case closeShutdown:
		c.wait(c.idleLocked, make(chan time.Time)) // Close ends it by abort
	default:
		c.wait(func() bool { return !c.writing }, time.After(time.Second))
	}
	c.abort(reason)
}

// join waits until the goroutines of a closed connection, which write its replies and run its
// queued work, have ended and so returned their memory.
func (c *conn) join() {
	for {
		c.mu.Lock()
		running := c.writing || c.queueing
		c.waiting = running
		c.mu.Unlock()
		if !running {
			return
		}
		<-c.room
	}
}

// idleLocked reports whether every request has ended and all replies have been handed to the
// socket. A partly received frame does not count, so it does not protect a connection from
// eviction.
func (c *conn) idleLocked() bool {
	return c.inFlight == 0 && c.pendingLocked() == 0 && !c.writing
}

// Resting implements listen.Session.
func (c *conn) Resting() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.idleLocked() || c.closed {
		return 0
	}
	return time.Duration(c.srv.now() - c.burstSince)
}

// Stop implements listen.Session: the reading goroutine ends as soon as it waits or
// reads.
func (c *conn) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopping = true
	_ = c.nc.SetReadDeadline(time.Unix(1, 0))
	c.notifyLocked()
}

// Abort implements listen.Session.
func (c *conn) Abort(why listen.Reason) { c.abort(closeReason(why)) }

func (c *conn) abort(reason closeReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abortLocked(reason)
}

// abortLocked closes the socket; what was not sent is lost. The first reason is
// the one that counts.
func (c *conn) abortLocked(reason closeReason) {
	if c.closed {
		return
	}
	c.closed = true
	c.overdrawn.Store(true)
	c.goOnLocked()
	c.countLocked(int64(-c.waitingLocked()))
	c.out, c.large, c.largeBytes, c.ahead = nil, nil, 0, 0
	c.srv.metrics.closes.WithLabelValues(string(reason)).Inc()
	_ = socket.Raw(c.nc).Close() // nothing can be done about a failure, and nothing is lost
	c.notifyLocked()
}
