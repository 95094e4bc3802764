package thrift

import (
	"net"
	"sync/atomic"
	"time"
)

// link wraps a connection with read and write timeouts. Errors from setting a deadline are ignored: they
// occur only on a closed connection, where the following read or write fails too.
type link struct {
	conn    net.Conn
	stopped atomic.Bool

	timeout  time.Duration
	deadline time.Time // the read deadline currently set on conn
	renew    bool      // the next read must update the deadline
}

// limitReads sets a total timeout for all subsequent reads, or removes it if timeout is 0. The deadline is
// set lazily by the next read, so a call that is already fully buffered needs no timer.
func (l *link) limitReads(timeout time.Duration) {
	l.timeout = timeout
	l.renew = timeout != 0 || !l.deadline.IsZero()
}

func (l *link) Read(b []byte) (int, error) {
	if l.renew {
		l.renew, l.deadline = false, time.Time{}
		if l.timeout != 0 {
			l.deadline = time.Now().Add(l.timeout)
		}
		_ = l.conn.SetReadDeadline(l.deadline)
	}
	if l.stopped.Load() { // checked last, because the code above may have overwritten the deadline set by stop
		return 0, net.ErrClosed
	}
	return l.conn.Read(b)
}

func (l *link) Write(b []byte) (int, error) {
	_ = l.conn.SetWriteDeadline(time.Now().Add(transferTimeout))
	return l.conn.Write(b)
}

// stop interrupts any pending read and makes later reads fail. It may be called from any goroutine.
func (l *link) stop() {
	l.stopped.Store(true)
	_ = l.conn.SetReadDeadline(time.Now())
}
