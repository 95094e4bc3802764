package rpc

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
)

// All connections share one admission.Budget. A connection's part of it is the sum of holds, for
// unanswered requests and unsent replies, and lent, for buffers beyond the minimum. holds shrinks
// as requests end and output is written; lent is returned when the connection has been idle for
// frameTimeout or ends.

// takeLocked tries to acquire n more bytes for a request or reply that has already bytes so far.
// Those are left out when the connection's share is judged, so that a single large message is not
// refused on account of itself.
func (c *conn) takeLocked(n, already int64) bool {
	if !c.srv.budget.TryAcquire(c.holds-already, n, c.taken >= provenReaderBytes) {
		return false
	}
	c.holds += n
	return true
}

// countLocked adds n, which may be negative, to the connection's holdings and the budget without
// checking any limit.
func (c *conn) countLocked(n int64) {
	c.holds += n
	c.srv.budget.Add(n)
}

// lend takes budget for the input buffer. What a large frame has already does not count
// against it.
func (c *conn) lend(n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	others := c.holds + min(c.lent.Load(), maxReadBuf)
	if !c.srv.budget.TryAcquire(others, int64(n), c.taken >= provenReaderBytes) {
		return false
	}
	c.lent.Add(int64(n))
	return true
}

// keepLocked reports whether an output buffer of this capacity may be kept for later replies. If
// so, it charges the budget for the growth over the one kept before.
func (c *conn) keepLocked(size int) bool {
	if size > maxIdleOut || c.closed || c.srv.budget.Tight() {
		return false
	}
	c.srv.budget.Add(int64(size - c.kept))
	c.lent.Add(int64(size - c.kept))
	c.kept = size
	return true
}

// forgetBuffers releases the buffers of an idle or closed connection. Only the reading goroutine
// may call it, and any unread input is lost.
func (c *conn) forgetBuffers() {
	c.in = inbuf{}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.srv.budget.Add(-c.lent.Swap(0))
	c.kept, c.idle = 0, nil
}

// patience is how long a peer that gives or takes too little is waited for. While
// memory is short, one that holds some of it is in the way of others.
func (c *conn) patience(usual time.Duration) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds+c.lent.Load() > admission.Modest && c.srv.budget.Tight() {
		usual = min(usual, hurry)
	}
	return int64(usual)
}

// cutOff closes the connection of a peer that holds things up, and says so.
func (c *conn) cutOff(reason closeReason, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		log := c.log().WithFields(logrus.Fields{"bytes_held": c.holds + c.lent.Load(), "memory_short": c.srv.budget.Tight()})
		c.srv.throttle.Log(log, logrus.WarnLevel, string(reason), why)
	}
	c.abortLocked(reason)
}
