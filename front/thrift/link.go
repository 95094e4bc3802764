package thrift

import (
	"net"
	"sync/atomic"
	"time"
)

// link is a connection with timeouts. Setting a deadline fails only on a closed connection, where the read or write
// that follows fails too.
type link struct {
	conn    net.Conn
	stopped atomic.Bool

	timeout  time.Duration
	deadline time.Time // of reads, as it is set on conn
	renew    bool      // the next read starts the timeout
}

// limitReads gives the following reads a timeout for all of them together, or none for 0. A call that has arrived whole
// needs no read, and so no timer.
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
	if l.stopped.Load() { // only now, since the deadline of stop may just have been replaced
		return 0, net.ErrClosed
	}
	return l.conn.Read(b)
}

func (l *link) Write(b []byte) (int, error) {
	_ = l.conn.SetWriteDeadline(time.Now().Add(transferTimeout))
	return l.conn.Write(b)
}

// stop ends reading. Any goroutine may call it.
func (l *link) stop() {
	l.stopped.Store(true)
	_ = l.conn.SetReadDeadline(time.Now())
}
