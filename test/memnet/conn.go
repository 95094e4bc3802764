package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A connection here never starts a timer that is due at once, as gRPC's bufconn does for every dial.
// Go 1.26 runs such a timer on the caller's goroutine, in the one context of the race detector that all
// timers of a bubble share, and crashes if another one fires at that moment.

// stream is one direction of a connection. Like TCP it delivers bytes once and in order: a fault
// of its route only makes them late.
type stream struct {
	route *route // nil: everything arrives at once
	limit int    // of the bytes that are written and not yet read

	mu               sync.Mutex
	changed          sync.Cond
	buffer           bytes.Buffer // the bytes that have arrived, then those under way
	arrived          int
	underWay         []segment
	ended            error // what the reader gets after the last byte
	readerGone       bool
	writerGone       bool
	broken           error     // what the writer gets
	silenced         time.Time // since when nothing arrives, for good; zero = never
	reading, writing alarm
	// arrival wakes the reader for the next segment. It has a timer of its own because moving a
	// pending one to an earlier time makes the runtime sort all timers again.
	arrival alarm
}

// segment is one write, or the end of the stream, on its way.
type segment struct {
	bytes int
	end   error
	due   time.Time
	sent  time.Time
}

// alarm wakes those who wait on one side of a stream. Its timer runs only while somebody waits.
type alarm struct {
	deadline time.Time // zero = none
	set      time.Time // when timer fires
	timer    *time.Timer
}

func (a *alarm) passed(now time.Time) bool { return !a.deadline.IsZero() && !now.Before(a.deadline) }

func newStream(r *route, limit int) *stream {
	s := &stream{route: r, limit: limit}
	s.changed.L = &s.mu
	return s
}

// change runs f under the lock, and wakes everybody who waits.
func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	s.changed.Broadcast()
}

func (s *stream) wake() { s.change(func() {}) }

// ring has the waiters woken no later than at, unless at is zero or has passed. s.mu must be held.
func (s *stream) ring(a *alarm, at, now time.Time) {
	if !at.After(now) || a.set.After(now) && !a.set.After(at) {
		return
	}
	if a.set = at; a.timer == nil {
		a.timer = time.AfterFunc(at.Sub(now), s.wake)
	} else {
		a.timer.Reset(at.Sub(now))
	}
}

// send puts a segment on its way. s.mu must be held.
func (s *stream) send(seg segment) {
	now := time.Now()
	seg.sent, seg.due = now, now.Add(s.route.streamDelay())
	s.underWay = append(s.underWay, seg)
	if s.ring(&s.arrival, seg.due, now); !seg.due.After(now) {
		s.changed.Broadcast()
	}
}

// arrive takes in the segments that are due. s.mu must be held.
func (s *stream) arrive(now time.Time) {
	if len(s.underWay) == 0 || !s.silenced.IsZero() {
		return
	}
	n, link := 0, s.route.state()
	for ; n < len(s.underWay) && !s.underWay[n].due.After(now) && link.carries(s.underWay[n].bytes); n++ {
		if s.arrived += s.underWay[n].bytes; s.ended == nil {
			s.ended = s.underWay[n].end
		}
	}
	s.underWay = s.underWay[:copy(s.underWay, s.underWay[n:])]
	if len(s.underWay) > 0 {
		s.ring(&s.arrival, s.underWay[0].due, now)
	}
}

// backOff makes a stream that its link holds up wait for its next retransmission. s.mu must be held.
func (s *stream) backOff(now time.Time) {
	if len(s.underWay) == 0 || s.route.state().carries(s.underWay[0].bytes) {
		return
	}
	head := &s.underWay[0]
	retry := head.sent
	for pause := firstRetransmission; !retry.After(now); pause = min(2*pause, lastRetransmission) {
		retry = retry.Add(pause)
	}
	if retry.After(head.due) {
		head.due = retry
	}
}

// discard drops what has not arrived. s.mu must be held.
func (s *stream) discard() {
	s.arrive(time.Now())
	s.buffer.Truncate(s.arrived)
	s.underWay = nil
}

// conn is one end of a connection.
type conn struct {
	in, out       *stream
	local, remote net.Addr
	host, peer    *Host // nil on a connection that was not made between hosts
	abortive      atomic.Bool
	unanswered    atomic.Bool // it has written since it was silenced
}

// Pipe returns the two ends of a connection without faults. Unlike net.Pipe, it has buffers.
func Pipe() (near, far net.Conn) { return connected() }

func connected() (near, far *conn) {
	there, back := newStream(nil, socketBuffer), newStream(nil, socketBuffer)
	return &conn{in: back, out: there, local: memory{}, remote: memory{}}, &conn{in: there, out: back, local: memory{}, remote: memory{}}
}

func (c *conn) Read(p []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; ; s.changed.Wait() {
		now := time.Now()
		switch s.arrive(now); {
		case s.readerGone:
			return 0, c.closedError()
		case s.arrived > 0:
			if s.buffer.Len() >= s.limit {
				s.changed.Broadcast()
			}
			n, err := s.buffer.Read(p[:min(len(p), s.arrived)])
			s.arrived -= n
			return n, err
		case s.ended != nil:
			return 0, s.ended
		case s.reading.passed(now):
			return 0, os.ErrDeadlineExceeded
		case !s.silenced.IsZero():
			end := s.silenced.Add(c.silenceTimeout())
			if !now.Before(end) {
				return 0, socketError("read", syscall.ETIMEDOUT)
			}
			s.ring(&s.arrival, end, now)
		}
		s.ring(&s.reading, s.reading.deadline, now)
	}
}

func (c *conn) Write(p []byte) (written int, _ error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; ; s.changed.Wait() {
		switch {
		case s.broken != nil:
			return written, s.broken
		case s.writerGone, s.readerGone && c.host == nil:
			return written, c.closedError()
		case !s.silenced.IsZero():
			c.unanswered.Store(true)
		case s.readerGone && !s.route.cut() && !c.in.route.cut():
			// The peer answers with a reset, too late for this write.
			s.broken = socketError("write", syscall.EPIPE)
			return len(p), nil
		}
		if n := min(len(p)-written, s.limit-s.buffer.Len()); n > 0 {
			s.buffer.Write(p[written : written+n])
			s.send(segment{bytes: n})
			written += n
		}
		now := time.Now()
		switch {
		case written == len(p):
			return written, nil
		case s.writing.passed(now):
			return written, os.ErrDeadlineExceeded
		}
		s.ring(&s.writing, s.writing.deadline, now)
	}
}

func (c *conn) closedError() error {
	if c.host == nil {
		return io.ErrClosedPipe
	}
	return socketError("use", net.ErrClosed)
}

func socketError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }

// SetLinger with 0 makes Close reset the connection, as on a *net.TCPConn.
func (c *conn) SetLinger(seconds int) error {
	c.abortive.Store(seconds == 0)
	return nil
}

// CloseWrite ends the stream to the peer after what has been written.
func (c *conn) CloseWrite() error {
	c.out.change(func() {
		if !c.out.writerGone {
			c.out.writerGone = true
			c.out.send(segment{end: io.EOF})
		}
	})
	return nil
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.readerGone = true })
	if c.host != nil {
		c.host.net.forget(c)
	}
	if c.abortive.Load() {
		c.reset()
	}
	return c.CloseWrite()
}

// reset drops what is on its way to the peer, which learns of it as soon as the route allows.
func (c *conn) reset() {
	c.out.change(func() {
		c.out.discard()
		c.out.writerGone, c.out.broken = true, socketError("write", syscall.ECONNRESET)
		c.out.send(segment{end: socketError("read", syscall.ECONNRESET)})
	})
}

func (c *conn) SetReadDeadline(at time.Time) error {
	c.in.change(func() { c.in.reading.deadline = at })
	return nil
}

func (c *conn) SetWriteDeadline(at time.Time) error {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writing.deadline = at; s.buffer.Len() >= s.limit { // otherwise no writer waits
		s.changed.Broadcast()
	}
	return nil
}

func (c *conn) SetDeadline(at time.Time) error {
	_ = c.SetReadDeadline(at) // never fails
	return c.SetWriteDeadline(at)
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// memory is the address of both ends of a connection that was not made between hosts.
type memory struct{}

func (memory) Network() string { return "memnet" }
func (memory) String() string  { return "memnet" }
