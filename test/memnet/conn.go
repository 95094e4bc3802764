package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// A connection here never starts a timer that is due at once, as gRPC's bufconn does for every dial.
// Go 1.26 runs such a timer on the caller's goroutine, in the one context of the race detector that all
// timers of a bubble share, and crashes if another one fires at that moment.

// stream is one direction of a connection. It buffers up to socketBuffer bytes.
type stream struct {
	mu                     sync.Mutex
	changed                sync.Cond
	buffer                 bytes.Buffer
	readerGone, writerGone bool
	reading, writing       deadline
}

type deadline struct {
	at    time.Time // zero = none
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

// change runs f under the lock, and wakes everybody who waits.
func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	s.changed.Broadcast()
}

func (s *stream) setDeadline(d *deadline, at time.Time) {
	s.change(func() {
		if d.timer != nil {
			d.timer.Stop()
		}
		if *d = (deadline{at: at}); time.Until(at) > 0 {
			d.timer = time.AfterFunc(time.Until(at), func() { s.change(func() {}) })
		}
	})
}

// conn is one end of a connection.
type conn struct{ in, out *stream }

func connected() (near, far net.Conn) {
	there, back := new(stream), new(stream)
	there.changed.L, back.changed.L = &there.mu, &back.mu
	return &conn{in: back, out: there}, &conn{in: there, out: back}
}

func (c *conn) Read(p []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; ; s.changed.Wait() {
		switch {
		case s.readerGone:
			return 0, io.ErrClosedPipe
		case s.buffer.Len() > 0:
			s.changed.Broadcast()
			return s.buffer.Read(p)
		case s.writerGone:
			return 0, io.EOF
		case s.reading.passed():
			return 0, os.ErrDeadlineExceeded
		}
	}
}

func (c *conn) Write(p []byte) (written int, _ error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; !s.readerGone && !s.writerGone; s.changed.Wait() {
		if n := min(len(p)-written, socketBuffer-s.buffer.Len()); n > 0 {
			s.buffer.Write(p[written : written+n])
			s.changed.Broadcast()
			written += n
		}
		switch {
		case written == len(p):
			return written, nil
		case s.writing.passed():
			return written, os.ErrDeadlineExceeded
		}
	}
	return written, io.ErrClosedPipe
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.readerGone = true })
	c.out.change(func() { c.out.writerGone = true })
	return nil
}

func (c *conn) SetReadDeadline(at time.Time) error {
	c.in.setDeadline(&c.in.reading, at)
	return nil
}

func (c *conn) SetWriteDeadline(at time.Time) error {
	c.out.setDeadline(&c.out.writing, at)
	return nil
}

func (c *conn) SetDeadline(at time.Time) error {
	c.in.setDeadline(&c.in.reading, at)
	return c.SetWriteDeadline(at)
}

func (*conn) LocalAddr() net.Addr  { return memory{} }
func (*conn) RemoteAddr() net.Addr { return memory{} }

// memory is the address of both ends.
type memory struct{}

func (memory) Network() string { return "memnet" }
func (memory) String() string  { return "memnet" }
