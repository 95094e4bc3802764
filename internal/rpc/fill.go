package rpc

import (
	"errors"
	"os"
	"time"

	"github.com/arionkv/arion/internal/retry"
)

// fill performs one read into the input buffer. An empty reason means that the connection goes on,
// even if nothing was read. A partial frame's timeout restarts only when it has grown by minMove,
// so a trickle of bytes cannot keep it alive.
func (c *conn) fill() closeReason {
	if n := c.in.w - c.in.r; n == 0 {
		c.partialSince = 0
	} else if c.partialSince == 0 || n >= c.partialLen+minMove {
		c.partialSince, c.partialLen = c.srv.now(), n
	}
	if reason := c.affordRoom(); reason != "" {
		return reason
	}
	c.armDeadline()
	n, err := c.spin.Read(c.in.room(c.wanted), c.expectsOne())
	if n > 0 {
		c.in.received(n)
		c.srv.metrics.bytesIn.Add(float64(n))
		return ""
	}
	return c.readFailed(err)
}

// expectsOne reports whether the next request is likely to come at once: one came with
// the last read, and it is answered.
func (c *conn) expectsOne() bool {
	if c.requests != 1 || c.in.r != c.in.w {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.idleLocked()
}

// affordRoom charges the budget for growing the input buffer before the next read. Optional growth
// is skipped if memory is short. If the current frame cannot be received without it, affordRoom
// retries for up to frameTimeout and then returns closeMemory.
func (c *conn) affordRoom() closeReason {
	growth, needed := c.in.growth(c.wanted)
	if growth == 0 {
		return ""
	}
	if !needed {
		c.in.filled = !c.srv.budget.Tight() && c.lend(growth)
		return ""
	}
	since := c.srv.now()
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: lookEvery}
	for !c.lend(growth) {
		if c.srv.now()-since >= int64(c.srv.opts.frameTimeout) {
			return closeMemory
		}
		c.wait(func() bool { return c.stopping }, time.After(backoff.Next()))
		if reason := c.stopReason(); reason != "" {
			return reason
		}
	}
	c.partialSince += c.srv.now() - since // the wait is not the peer's fault
	c.armed = false                       // it is looked at more often now
	return ""
}

// nextLook returns when a blocked read should wake up, to check a partial frame for progress or to
// release the enlarged buffers of an idle connection. 0 means never.
func (c *conn) nextLook() int64 {
	large := c.lent.Load() > 0
	switch {
	case c.partialSince != 0 && large:
		return c.srv.now() + int64(lookEvery)
	case c.partialSince != 0:
		return c.partialSince + int64(c.frameTimeout())
	case large:
		return c.srv.now() + int64(c.srv.opts.frameTimeout)
	}
	return 0
}

// armDeadline sets the read deadline from nextLook unless one is set already. Updating the timer
// for every read would be noticeable on a busy connection, so stale deadlines are allowed to fire,
// and readFailed decides what they mean.
func (c *conn) armDeadline() {
	if c.armed {
		return
	}
	if at := c.nextLook(); at != 0 {
		c.setReadDeadline(at)
	}
}

// setReadDeadline takes a time of the server's clock, 0 for none. It never
// overrides the past deadline that stops the reading.
func (c *conn) setReadDeadline(at int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopping {
		return
	}
	c.armed = at != 0
	var deadline time.Time
	if c.armed {
		deadline = time.Now().Add(time.Duration(at - c.srv.now()))
	}
	_ = c.nc.SetReadDeadline(deadline) // fails on a closed connection only
}

// readFailed interprets a read that returned no bytes. An expired deadline need not mean a slow
// peer: Stop uses one to interrupt the read, and armDeadline leaves old ones in place. The
// connection times out only if a partial frame has really stalled.
func (c *conn) readFailed(err error) closeReason {
	if reason := c.stopReason(); reason != "" {
		return reason
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		if err == nil {
			return "" // an empty read, which a net.Conn may make
		}
		return closePeer
	}
	if c.partialSince == 0 {
		if c.Resting() >= c.srv.opts.frameTimeout {
			c.forgetBuffers()
		}
		c.setReadDeadline(c.nextLook())
		return ""
	}
	if c.srv.now()-c.partialSince < c.patience(c.frameTimeout()) {
		c.setReadDeadline(c.nextLook())
		return ""
	}
	c.cutOff(closeTimeout, "closing connection: timed out waiting for the rest of a request")
	return closeTimeout
}
