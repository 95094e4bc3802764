package rpc

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/panics"
)

// Replies are made on any goroutine, also on the one that applies a shard's log. So answering
// never waits for the socket: it encodes into memory, and one writer at a time sends that.
//
//	answer ─► out (small replies, together) ─┬─► sending ─► socket
//	      └─► large (a buffer each) ─────────┘      └─► idle, which becomes the next out
//
// The writer is whoever has set c.writing: the reading goroutine after a burst (the requests of
// one read), an answering one, or a writeLoop. Only the last may block, and it exists only while
// there is output. The writer uses the bytes of sending without c.mu; all else is under c.mu.
//
// Invariants:
//   - While an open connection has output, c.writing or c.burst is set: no reply is left behind.
//   - Buffers hold whole replies and are sent to their end, so replies never interleave. Small
//     ones overtake large ones; clients match them by sequence number.
//   - No reply starves while the peer reads slowly: small ones keep their order, and take turns
//     with large ones.
//   - Output counts against the server's budget from endLocked until the socket has taken it or
//     the connection is closed.

// answer encodes a reply and ends the request. Small replies gather in the output
// buffer. A large one is encoded into a buffer of its own, while the connection goes
// on. Once mediumOut bytes wait and nobody writes, they are written here: a larger
// write would save little.
//
// A connection that holds its share of the memory already, because its peer reads
// slower than it asks, gets an error instead (Request.noMemory).
func (c *conn) answer(r *Request, result code.Code, m frame.Message) {
	var failure any
	var large []byte
	size := sizeOut(m)
	if size >= largeOut {
		if r.Afford(size - r.spare) {
			large, failure = appendReply(newLargeOut(size), &r.Header, result, m)
		} else {
			result, m, size = r.noMemory(), nil, 0
		}
	}
	c.mu.Lock()
	grown := len(large)
	switch {
	case c.closed:
		grown = 0
	case large != nil:
		c.queueLocked(large)
	default:
		c.makeRoomLocked(size)
		before := len(c.out)
		c.out, failure = appendReply(c.out, &r.Header, result, m)
		if grown = len(c.out) - before; grown > shortOut && !c.srv.budget.Fits(c.holds-r.cost, int64(grown), c.taken >= provenReaderBytes) {
			result = r.noMemory()
			c.out, _ = appendReply(c.out[:before], &r.Header, result, nil)
			c.overdrawn.Store(true) // until at least this has gone
			grown = len(c.out) - before
		}
	}
	c.endLocked(r, grown)
	spawn := c.startWriterLocked()
	if spawn && size > 0 && c.pendingLocked() >= mediumOut {
		spawn = !c.tryWriteAndRelock()
	}
	c.mu.Unlock()

	if spawn {
		go c.writeLoop()
	}
	if failure != nil {
		result = code.Unknown
		c.srv.panicked(r.route.name, failure)
	}
	r.route.count(result)
	c.release(r)
}

// queueLocked adds encoded replies that have a buffer of their own.
func (c *conn) queueLocked(b []byte) {
	c.large, c.largeBytes = append(c.large, b), c.largeBytes+len(b)
}

// makeRoomLocked starts another output buffer where growing this one would copy
// what is in it.
func (c *conn) makeRoomLocked(size int) {
	if size <= cap(c.out)-len(c.out) || len(c.out)+size <= mediumOut {
		return
	}
	if len(c.out) > 0 {
		c.queueLocked(c.out)
		c.ahead = len(c.large)
	} else if c.idle == nil {
		c.idle = c.out
	}
	c.out = newLargeOut(gatherOut)
}

// endLocked exchanges the request's share of the budget for that of its reply.
func (c *conn) endLocked(r *Request, outBytes int) {
	c.inFlight--
	c.countLocked(int64(outBytes) - r.cost)
	c.notifyLocked()
}

// release frees the request's frame. It comes last, since the result may alias it.
func (c *conn) release(r *Request) {
	r.route.latency.Observe(float64(c.srv.now()-r.start) / float64(time.Second))
	r.buf.release()
}

// appendReply encodes a reply. A result that panics while it is encoded, which
// takes a nil pointer in a struct, is replaced by a frame error.
func appendReply(dst []byte, h *frame.Header, result code.Code, m frame.Message) (out []byte, failure any) {
	defer func() {
		if v := recover(); v != nil {
			failure = panics.Of(v)
			out = frame.AppendReply(dst, h, code.Unknown.String(), nil)
		}
	}()
	return frame.AppendReply(dst, h, result.String(), m), nil
}

// startWriterLocked claims the writing right if there is something to write,
// nobody writes, and the reading goroutine will not flush soon. The caller
// starts writeLoop if it returns true.
func (c *conn) startWriterLocked() bool {
	if c.writing || c.burst || c.closed || c.waitingLocked() == 0 {
		return false
	}
	c.writing = true
	return true
}

// writeLoop sends until nothing is left. The caller has claimed c.writing.
//
// It first lets others run: where many requests are answered at once, as after
// a raft commit, the rest of the replies then shares the write. BenchmarkGet with
// async handlers and 128 in flight goes from 400k to 790k per second by it.
func (c *conn) writeLoop() {
	runtime.Gosched()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && len(c.sending) == 0 && c.tryWriteAndRelock() {
		return
	}
	for !c.closed && c.nextLocked() {
		b := c.sending[c.sent:]
		c.mu.Unlock()
		err := c.writeAll(b)
		c.mu.Lock()
		c.freeLocked(len(b))
		if err != nil {
			c.abortLocked(closePeer)
		} else {
			c.srv.metrics.bytesOut.Add(float64(len(b)))
		}
	}
	c.stopWritingLocked()
}

// stopWritingLocked gives the writing right up.
func (c *conn) stopWritingLocked() {
	if c.closed {
		c.freeLocked(len(c.sending) - c.sent)
	}
	c.writing = false
	c.notifyLocked()
}

// flush ends a burst: it sends what the burst's handlers answered. It writes
// what the socket takes at once and leaves the rest to a writing goroutine, so
// that the connection is read on while its peer is slow. Otherwise a peer that
// writes all its requests before it reads would lock up with us.
func (c *conn) flush() {
	c.runBatch()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.burst = false
	if c.startWriterLocked() && !c.tryWriteAndRelock() {
		go c.writeLoop()
	}
}

// tryWriteAndRelock makes one write that does not wait. It gives the writing right up
// and returns true if nothing is left. The lock is released meanwhile.
func (c *conn) tryWriteAndRelock() bool {
	c.nextLocked()
	c.mu.Unlock()
	n := c.direct.Do(c.sending[c.sent:])
	c.mu.Lock()
	c.freeLocked(n)
	c.srv.metrics.bytesOut.Add(float64(n))
	if !c.closed && c.pendingLocked() > 0 {
		return false
	}
	c.stopWritingLocked()
	return true
}

// nextLocked selects the next buffer for c.sending: the rest of the current one, then the small
// replies unless it is the turn of the oldest large one. It returns false if there is no output.
func (c *conn) nextLocked() bool {
	switch {
	case len(c.sending) > 0: // what a write that did not wait has left
	case len(c.out) > 0 && c.ahead == 0:
		c.sending, c.out, c.idle = c.out, c.idle[:0], nil
		c.ahead = min(len(c.large), 1)
	case len(c.large) > 0:
		c.sending = c.large[0]
		c.large = slices.Delete(c.large, 0, 1)
		c.largeBytes, c.ahead = c.largeBytes-len(c.sending), max(c.ahead-1, 0)
	default:
		return false
	}
	return true
}

// freeLocked releases the budget for n bytes of c.sending that were written or discarded. When the
// whole buffer is done, it recycles it and wakes those waiting for room.
func (c *conn) freeLocked(n int) {
	c.sent += n
	c.taken += int64(n)
	c.countLocked(int64(-n))
	if n > 0 && c.overdrawn.Load() {
		c.overdrawn.Store(c.closed)
	}
	if c.sent < len(c.sending) {
		return
	}
	switch {
	case c.idle != nil || cap(c.sending) > c.kept && !c.keepLocked(cap(c.sending)):
		putLargeOut(c.sending)
	case c.sending != nil:
		c.idle = c.sending[:0]
	}
	c.sending, c.sent = nil, 0
	c.notifyLocked()
	c.goOnLocked()
}

// waitingLocked is the output that nobody is writing.
func (c *conn) waitingLocked() int { return len(c.out) + c.largeBytes }

// pendingLocked is the output not yet taken by the socket.
func (c *conn) pendingLocked() int { return c.waitingLocked() + len(c.sending) - c.sent }

// writeAll writes b. A peer that takes too little for too long is cut off. Only the
// holder of c.writing may call it.
func (c *conn) writeAll(b []byte) error {
	if _, secure := c.nc.(*tls.Conn); secure {
		return c.writeTLS(b)
	}
	since, moved := int64(0), 0 // when the peer had last taken minMove bytes, and what it took from then on
	for len(b) > 0 {
		now := c.extendWriteDeadline()
		if since == 0 || moved >= minMove {
			since, moved = now, 0
		}
		n, err := c.nc.Write(b[:min(len(b), writePiece)])
		b, moved = b[n:], moved+n
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("write to %s: %w", c.remote, err)
		}
		if err != nil && moved < minMove && c.srv.now()-since >= c.patience(c.srv.opts.writeTimeout) {
			c.cutOff(closeSlow, deafPeer)
			return err
		}
	}
	return nil
}

const deafPeer = "closing connection: the peer is not reading its replies"

// writeTLS is writeAll without deadlines. After one has expired, every further write to a TLS
// connection fails, so a timer looks at the peer's progress instead.
func (c *conn) writeTLS(b []byte) error {
	if c.watchdog == nil {
		c.watchdog = time.AfterFunc(time.Hour, c.checkWrite)
	}
	defer c.watchdog.Stop()
	defer c.pieceSince.Store(0)
	for piece := range slices.Chunk(b, minMove) {
		c.pieceSince.Store(c.srv.now())
		c.watchdog.Reset(lookEvery)
		if _, err := c.nc.Write(piece); err != nil {
			return fmt.Errorf("write to %s: %w", c.remote, err)
		}
	}
	return nil
}

// checkWrite ends a write of writeTLS that takes too long, by closing the connection.
func (c *conn) checkWrite() {
	switch since := c.pieceSince.Load(); {
	case since == 0:
	case c.srv.now()-since < c.patience(c.srv.opts.writeTimeout):
		c.watchdog.Reset(lookEvery)
	default:
		c.cutOff(closeSlow, deafPeer)
	}
}

// extendWriteDeadline moves the deadline only when a quarter of it is used up:
// setting it for each small write costs a tenth of the write.
func (c *conn) extendWriteDeadline() (now int64) {
	now = c.srv.now()
	if c.writeDeadline-now <= int64(lookEvery-lookEvery/4) {
		c.writeDeadline = now + int64(lookEvery)
		// A connection that refuses a deadline is closed, which Write then reports.
		_ = c.nc.SetWriteDeadline(time.Now().Add(lookEvery))
	}
	return now
}
