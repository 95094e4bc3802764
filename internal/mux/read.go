package mux

import (
	"fmt"
	"net"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux/wheel"
)

// maxDelivery limits the replies matched per acquisition of the connection's mutex.
const maxDelivery = 64

// delivery is a reply and who waits for it.
type delivery struct {
	to    entry
	reply Reply
}

// read is the connection's receive loop. Replies are matched to requests under the mutex, and their
// callbacks then run without it, on this goroutine. A reply aliases the read buffer unless it has
// memory of its own.
func (c *Conn) read(nc net.Conn) {
	in := input{buf: make([]byte, readBuffer)}
	batch := make([]delivery, 0, maxDelivery)
	proven := false
	spin, lone := c.node.pool.spinners.New(nc), false
	for {
		n, err := spin.Read(in.room(), lone)
		if err != nil {
			c.fail(fmt.Errorf("read: %w", err), 1)
			return
		}
		now := c.node.pool.wheel.Now()
		c.lastRead.Store(int64(now))
		in.end += n
		replies := 0
		for more := true; more; {
			batch, more, err = c.match(&in, batch[:0], now)
			replies += len(batch)
			for i := range batch {
				d := &batch[i]
				d.to.sink.OnReply(d.to.attempt, d.reply)
			}
			clear(batch)
			if err != nil {
				c.fail(err, 1)
				return
			}
			if !proven && in.taken && !c.dead.Load() {
				proven = true
				c.node.proven(c)
			}
		}
		lone = c.flush() <= 1 && replies == 1
	}
}

// match pairs complete frames with their pending requests and appends them to batch. Replies that
// nobody waits for are dropped. more reports that it stopped at maxDelivery. Even after an error
// the returned batch must be delivered, as its requests are no longer pending.
func (c *Conn) match(in *input, batch []delivery, now wheel.Time) (_ []delivery, more bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delivers, c.burst = true, now
	for len(batch) < maxDelivery {
		b, own, err := in.frame()
		if err != nil || b == nil {
			return batch, false, err
		}
		r, err := frame.SplitReply(b)
		if err != nil {
			return batch, false, err
		}
		if e, ok := c.pending.take(r.Seq); ok {
			if c.bulks.answered(e.bulk, now); r.OK() {
				e.place.succeed(now)
			} else {
				e.place.fail(now)
			}
			e.bulk = nil
			batch = append(batch, delivery{e, Reply{r, own}})
		}
	}
	return batch, true, nil
}

// flush ends a burst of replies by sending the requests that were queued during it. It returns the
// number of pending requests.
func (c *Conn) flush() (waiting int) {
	wake := false
	c.mu.Lock()
	c.delivers, waiting = false, c.pending.n
	switch {
	case !c.readyLocked() || c.writing || c.err != nil:
	case len(c.wbuf) > 0 && c.direct.Usable():
		wake = c.handOverAndRelock()
	default:
		wake = c.wakeLocked()
	}
	c.wakeAndUnlock(wake)
	return waiting
}

// input is the read buffer. A frame that does not fit gets memory of its own, which
// grows with the bytes that arrived, never by a length a server merely claims, and
// which whoever waits for the reply may keep.
type input struct {
	buf        []byte
	start, end int
	taken      bool // a whole frame was there

	small []byte // the usual buffer, while buf is that of one large frame
	wants int    // length of the frame at start, 0 = not known
}

// maxLead is the largest factor by which the buffer of a large frame grows in one step. It bounds
// the memory allocated ahead of the bytes actually received.
const maxLead = readBuffer / (4 << 10)

// room gives the free space at the end, making some if there is none.
func (in *input) room() []byte {
	if in.start == in.end {
		in.start, in.end = 0, 0
		if in.small != nil {
			in.buf, in.small = in.small, nil
		}
	}
	if in.end < len(in.buf) {
		return in.buf[in.end:]
	}
	if in.start > 0 {
		in.end = copy(in.buf, in.buf[in.start:in.end])
		in.start = 0
		return in.buf[in.end:]
	}
	larger := TakeMemory(max(len(in.buf)+1, min(in.wants, maxLead*len(in.buf))))
	copy(larger, in.buf)
	if in.small == nil {
		in.small = in.buf
	} else {
		GiveMemory(in.buf)
	}
	in.buf = larger
	return in.buf[in.end:]
}

// frame consumes the next complete frame, or returns nil. If the frame fills a dedicated buffer,
// own is that buffer and the receiver may keep it. Otherwise b is valid until the next call of
// room.
func (in *input) frame() (b, own []byte, err error) {
	have := in.buf[in.start:in.end]
	n, _, err := frame.ReplySize(frame.ProtoTHFT0, have)
	in.wants = n
	if err != nil || n == 0 || len(have) < n {
		return nil, nil, err
	}
	if in.small != nil && n == len(in.buf) {
		own = in.buf
	}
	in.start += n
	in.taken = true
	return have[:n:n], own, nil
}
