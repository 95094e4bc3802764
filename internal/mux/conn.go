// Package mux keeps the connections to servers: one pipelined connection per
// server and lane, dialled when first needed, with a reader that hands replies
// over.
//
// Requests are appended to a buffer, and one goroutine at a time hands it to the
// kernel: a lone caller does so itself, the reader does so for what the receivers
// of replies sent, and for all others there is a writer, which turns what many
// callers appended into one system call. Only the writer waits for the socket.
//
// Large requests are not copied. They wait in a queue of their own, and so many of
// them leave as the server may have unanswered; small ones overtake them.
//
// A request that would be answered too late is not sent at all; see flow.go.
//
// A Pool has one Node per address, and a Node one Conn per lane. The Go client uses the package
// directly, and servers through rpc.Pool. It never retries a request. Instead, every failure says
// whether the request may have reached the server, which is what a caller needs to decide whether a
// write can safely be repeated.
package mux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/internal/socket"
)

// Why a connection ended.
var (
	ErrClosed = errors.New("client closed")
	ErrSilent = errors.New("server fell silent")
	ErrOpen   = fmt.Errorf("%w: server is temporarily skipped after repeated failures", ErrNotSent)
	// ErrNotSent marks what surely did not leave this process.
	ErrNotSent = errors.New("not sent")
	// ErrBusy: as many requests wait as may.
	ErrBusy = fmt.Errorf("%w: too many requests are waiting for the server", ErrNotSent)
	// ErrSlow is why a request that would have been late was not sent; the connection goes on.
	ErrSlow = errors.New("server is too slow to reply before the request's deadline")
	errIdle = errors.New("connection was idle")
)

// Sink receives the one outcome of a request: a reply or the loss of the
// connection. Both are called without locks held, from the reader or from
// whoever found the connection broken, and must not block. A request that was
// forgotten in time gets neither.
//
// attempt is the value that was passed to Send. It lets a sink that is reused for retries recognize
// the outcome of an earlier try.
type Sink interface {
	// OnReply hands over a reply, whose slices are valid during the call only, unless
	// they are the receiver's own.
	OnReply(attempt uint32, r Reply)
	// OnLost says that no reply will come. sent is false if the request surely did
	// not leave this process.
	OnLost(attempt uint32, sent bool, err error)
}

// SilenceSink is a Sink that is also told, each checkEvery, that the server has not
// said anything for a while though the request waits. It may Forget the request.
// Called like the others, and perhaps when the outcome is already known.
type SilenceSink interface{ OnSilent(attempt uint32) }

const (
	readBuffer = 64 << 10
	// keepBuffer is the largest buffer kept for reuse after a burst.
	keepBuffer = 1 << 20
	// smallWrite is what the writer holds back for one turn of the scheduler, so
	// that callers that are ready to run add to the same system call.
	smallWrite = 16 << 10

	// maxBurst bounds how long a request waits for the reader to hand over the
	// replies of one read, where it would otherwise be sent by the writer.
	maxBurst = wheel.Time(time.Millisecond)

	checkEvery = 100 * time.Millisecond

	// unwritten is a position behind all that the kernel has taken.
	unwritten = math.MaxInt64
)

// Conn is one connection, from the decision to dial to its end. Requests may be
// sent at once; they leave when it is up.
//
// It is safe for concurrent use and never reconnects; after a failure the Node makes a new one.
// Where both locks are held, Node.mu is taken before Conn.mu.
type Conn struct {
	node  *Node
	lane  int
	dead  atomic.Bool
	timer wheel.Timer

	lastRead atomic.Int64 // wheel.Time
	cluster  atomic.Int64 // that the server has named, or 0

	target  *Target                // if set before the connection starts, it replaces the node's own choice
	dialled atomic.Pointer[Target] // nil until the dial has succeeded

	mu        sync.Mutex
	bulks     bulks  // frames that are not copied into wbuf
	wbuf      []byte // appended and not yet handed to the kernel
	handed    int64  // bytes of the stream handed over before wbuf
	pending   ring
	flows     flows
	identity  identification
	err       error    // set once it ended
	nc        net.Conn // nil while dialling
	direct    *socket.Direct
	writing   bool       // somebody hands over, and looks at wbuf again afterwards
	sleeping  bool       // the writer waits for wake
	delivers  bool       // the reader hands replies over, and flushes afterwards
	burst     wheel.Time // when it began to
	busySince wheel.Time // since when the server has owed an answer; silence counts from then
	forgotAt  wheel.Time // when a caller last gave a request up
	usedAt    wheel.Time // when a request other than a ping was last pending
	pingSeq   int32      // 0 = none outstanding
	pingAt    wheel.Time
	// beforePing counts the bytes of the stream that precede the ping, and acknowledged those that had
	// reached the server's system at the last check. Both count beneath TLS, so beforePing is unwritten for as long
	// as the ping waits in wbuf, at pingOffset in the bytes that handed counts.
	beforePing, acknowledged, pingOffset int64

	spare []byte        // memory of the buffer written last, which becomes the next wbuf
	wake  chan struct{} // one token for each time that sleeping is cleared, so sending never blocks
}

func newConn(n *Node, lane int) *Conn {
	now := n.pool.wheel.Now()
	c := &Conn{node: n, lane: lane, wake: make(chan struct{}, 1), usedAt: now, direct: new(socket.Direct)}
	c.lastRead.Store(int64(now))
	c.timer.Wake = c
	return c
}

// Send takes a copy of frame and gives its sequence number; of a frame of BulkFrame
// bytes or more only the header is copied, and the rest must never change. An error
// means that nothing was or will be sent, and that sink will not be called.
func (c *Conn) Send(frame []byte, sink Sink, attempt uint32, now wheel.Time) (int32, error) {
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return 0, c.err
	}
	if most := c.node.pool.opts.MaxPending; most > 0 && c.pending.n >= most {
		c.mu.Unlock()
		return 0, ErrBusy
	}
	at, ok := c.flows.join(sink, now)
	if !ok {
		c.mu.Unlock()
		return 0, ErrSlow
	}
	if c.pending.n == 0 {
		c.usedAt = now
		c.expectLocked(now)
	}
	e := entry{sink: sink, attempt: attempt, place: at}
	var seq int32
	wake := false
	if len(frame) >= BulkFrame {
		seq = c.sendBulkLocked(frame, e)
		wake = !c.writing && c.bulks.ready() && c.wakeLocked()
	} else {
		seq = c.sendLocked(frame, e)
		wake = c.forwardAndRelock(now)
	}
	c.wakeAndUnlock(wake)
	return seq, nil
}

// owedLocked reports whether the server owes a sign of life. It still does when the callers have given up,
// since callers with short deadlines would otherwise never wait long enough to find a dead connection.
func (c *Conn) owedLocked() bool {
	return c.pending.n > 0 || c.forgotAt > wheel.Time(c.lastRead.Load())
}

// expectLocked begins to count the server's silence, unless that has begun. It precedes a request.
func (c *Conn) expectLocked(now wheel.Time) {
	if !c.owedLocked() {
		c.busySince = now
	}
}

// wakeAndUnlock releases c.mu and, if wake is set, wakes the writer. The lock goes first because
// the writer needs it at once.
func (c *Conn) wakeAndUnlock(wake bool) {
	c.mu.Unlock()
	if wake {
		c.wake <- struct{}{}
	}
}

// forwardAndRelock arranges for wbuf to be written. If a write is in progress, or the reader is
// about to flush, that goroutine will pick it up. A lone request is written by the caller, which
// saves a goroutine switch and releases c.mu meanwhile. If the result is true, the caller must send
// on c.wake.
func (c *Conn) forwardAndRelock(now wheel.Time) (wake bool) {
	switch {
	case c.writing:
	case c.delivers && now-c.burst < maxBurst && len(c.wbuf) < smallWrite:
	case c.pending.n == 1 && c.direct.Usable():
		return c.handOverAndRelock()
	default:
		return c.wakeLocked()
	}
	return false
}

// wakeLocked reports whether the caller is to wake the writer: it sleeps, and
// nobody else is about to wake it.
func (c *Conn) wakeLocked() (wake bool) {
	wake, c.sleeping = c.sleeping, false
	return wake
}

// handOverAndRelock gives the kernel what it takes of wbuf without waiting. The lock
// is released meanwhile. It reports whether the caller is to wake the writer, for
// the rest. Nobody else may be writing.
func (c *Conn) handOverAndRelock() (wake bool) {
	buf := c.takeLocked()
	c.mu.Unlock()
	n := c.direct.Do(buf)
	c.mu.Lock()
	c.writing = false
	if n == len(buf) || c.err != nil {
		c.recycle(buf)
		return c.readyLocked() && c.wakeLocked()
	}
	// An error shows up again when the writer sends the rest.
	rest := append([]byte(nil), buf[n:]...)
	c.wbuf = append(rest, c.wbuf...)
	c.handed -= int64(len(rest))
	c.recycle(buf)
	return c.wakeLocked()
}

// takeLocked takes over wbuf and sets c.writing, which the caller must clear. From here on the
// requests in the buffer count as possibly sent.
func (c *Conn) takeLocked() []byte {
	if c.beforePing == unwritten {
		c.beforePing = socket.Written(c.nc) + c.pingOffset - c.handed
	}
	buf := c.wbuf
	c.writing, c.wbuf, c.spare = true, c.spare[:0], nil
	c.handed += int64(len(buf))
	return buf
}

// recycle keeps what was written for the next wbuf, unless it is large.
func (c *Conn) recycle(buf []byte) {
	if cap(buf) <= keepBuffer {
		c.spare = buf
	}
}

// sendLocked copies a request to wbuf and stamps it with a sequence number. With a nil sink the
// number is 0, which matches no pending request.
func (c *Conn) sendLocked(request []byte, e entry) int32 {
	at := len(c.wbuf)
	c.wbuf = append(c.wbuf, request...)
	var seq int32
	if e.start = c.handed + int64(at); e.sink != nil {
		seq = c.pending.add(e).seq
	}
	frame.SetSeq(c.wbuf[at:], seq)
	return seq
}

func (c *Conn) sendBulkLocked(frame []byte, request entry) (seq int32) {
	e := c.pending.add(request)
	e.bulk = newBulk(frame, e.sink, e.seq)
	c.bulks.waiting = append(c.bulks.waiting, e.bulk)
	return e.seq
}

// readyLocked reports whether the writer has something to do.
func (c *Conn) readyLocked() bool { return len(c.wbuf) > 0 || c.bulks.ready() }

// sentLocked reports whether a request may have reached the server.
//
// Small requests are located by their offset in the stream. One counts as sent as soon as its first
// byte has been taken for a write, even if that write then fails.
func (c *Conn) sentLocked(e *entry) bool {
	if e.bulk != nil {
		return e.bulk.begun != 0
	}
	return e.start < c.handed
}

// SendOneway queues a request that is never answered. It is dropped if the
// connection is gone.
func (c *Conn) SendOneway(frame []byte) {
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return
	}
	c.sendLocked(frame, entry{})
	c.wakeAndUnlock(c.wakeLocked())
}

// Forget cancels a pending request and reports whether it may have reached the server. A small
// request still in the buffer is overwritten so that the server will not execute it, and a large
// one that has not begun is not sent. If the request is no longer pending, the result is true and
// its sink has been or will be called.
func (c *Conn) Forget(seq int32) (sent bool) {
	c.mu.Lock()
	e, ok := c.pending.take(seq)
	if ok {
		c.forgotAt = c.node.pool.wheel.Now()
		e.place.abandon(c.forgotAt)
	}
	sent = !ok || c.sentLocked(&e)
	if !sent && e.bulk == nil {
		frame.Spoil(c.wbuf[e.start-c.handed:])
	}
	if e.bulk != nil {
		c.bulks.forgotten(e.bulk, c.forgotAt)
	}
	c.wakeAndUnlock(e.bulk != nil && !c.writing && c.bulks.ready() && c.wakeLocked())
	return sent
}

// run dials, reads and writes until the connection ends.
func (c *Conn) run() {
	p := c.node.pool
	start := time.Now()
	nc, err := p.dial(c)
	p.opts.onConnect(c.node.addr, time.Since(start), err)
	if err != nil {
		c.fail(fmt.Errorf("connect: %w", err), 1)
		return
	}
	if !c.up(nc) {
		nc.Close()
		p.opts.onDisconnect(c.node.addr, ErrClosed)
		return
	}
	p.wg.Go(func() { c.read(nc) })
	if p.opts.Admit != nil {
		c.askIdentity(nc)
	}
	c.write(nc)
}

// up publishes the dialled connection, unless it was closed meanwhile.
func (c *Conn) up(nc net.Conn) bool {
	now := c.node.pool.wheel.Now()
	c.lastRead.Store(int64(now))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return false
	}
	c.nc, c.busySince = nc, now
	c.direct = socket.NewWriter(nc)
	if c.node.pool.opts.Admit != nil {
		c.identity, c.writing = askingFirst, true
	}
	c.node.pool.wheel.Arm(&c.timer, now+wheel.Time(checkEvery))
	return true
}

// write is the writer goroutine, the only one that may block on the socket. Before a small write it
// yields once, so that other runnable callers can add their requests.
func (c *Conn) write(nc net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		for (!c.readyLocked() || c.writing) && c.err == nil {
			c.sleeping = true
			c.mu.Unlock()
			<-c.wake
			c.mu.Lock()
		}
		if c.err == nil && len(c.wbuf) < smallWrite && !c.bulks.ready() {
			c.writing = true
			c.mu.Unlock()
			runtime.Gosched()
			c.mu.Lock()
		}
		if c.err != nil {
			return
		}
		buf := c.takeLocked()
		bufs := c.bulks.vectors[:0]
		if len(buf) > 0 {
			bufs = append(bufs, buf)
		}
		bufs, refused := c.takeBulksLocked(bufs)
		c.mu.Unlock()
		for _, e := range refused {
			e.sink.OnLost(e.attempt, false, ErrSlow)
		}
		err := send(nc, bufs)
		clear(bufs)
		if err != nil {
			c.fail(fmt.Errorf("write: %w", err), 1)
		}
		c.mu.Lock()
		c.writing = false
		c.bulks.vectors = bufs
		c.recycle(buf)
	}
}

// takeBulksLocked appends the large frames that may be sent now to bufs. It also removes and
// returns the requests that could not be answered in time; the caller must fail them after
// unlocking.
func (c *Conn) takeBulksLocked(bufs net.Buffers) (_ net.Buffers, refused []entry) {
	if !c.bulks.ready() {
		return bufs, nil
	}
	now := c.node.pool.wheel.Now()
	bufs = c.bulks.take(bufs, now)
	for i, b := range c.bulks.refused {
		if e, ok := c.pending.take(b.seq); ok {
			e.place.fail(now)
			refused = append(refused, e)
		}
		c.bulks.refused[i] = nil
	}
	c.bulks.refused = c.bulks.refused[:0]
	return bufs, refused
}

// send writes all of bufs.
func send(nc net.Conn, bufs net.Buffers) error {
	switch len(bufs) {
	case 0:
		return nil
	case 1:
		_, err := nc.Write(bufs[0])
		return err
	}
	_, err := bufs.WriteTo(nc)
	return err
}

// fail ends the connection and tells every pending request whether it may have been sent. Only the
// first call counts. weight is added to the failures of the server's circuit breaker.
//
// The sinks are called last, so a sink that retries finds the socket closed and the breaker up to
// date. fail may run on the wheel's goroutine and must not block.
func (c *Conn) fail(err error, weight int) {
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return
	}
	c.err = err
	c.dead.Store(true)
	nc := socket.Raw(c.nc)
	lost := c.pending.drain()
	sent := make([]bool, len(lost))
	for i := range lost {
		sent[i] = c.sentLocked(&lost[i])
	}
	c.wbuf, c.bulks = nil, bulks{}
	wake := c.wakeLocked()
	c.mu.Unlock()

	c.node.pool.wheel.Disarm(&c.timer)
	if nc != nil {
		if len(lost) > 0 {
			discardUnsent(nc)
		}
		nc.Close()
		c.node.pool.opts.onDisconnect(c.node.addr, err)
	}
	c.node.ended(c, err, weight)
	if wake {
		c.wake <- struct{}{}
	}
	for i, e := range lost {
		e.sink.OnLost(e.attempt, sent[i], err)
	}
}

// discardUnsent makes Close reset the connection and drop what the kernel has not delivered. After
// a normal close the kernel keeps retransmitting. A partitioned server could then receive a write
// seconds late, after it had been retried elsewhere and overwritten by a newer one.
func discardUnsent(nc net.Conn) {
	if tcp, ok := nc.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // fails on a connection that is gone
	}
}

// Abandon ends the connection: every waiting request is told that it is lost, and
// what has not reached the server will not.
func (c *Conn) Abandon() { c.fail(ErrSilent, 1) }

// Wake implements wheel.Waker and checks the connection every checkEvery. An unanswered ping opens
// the server's circuit breaker at once, whereas closing an idle connection is not counted as a
// failure.
func (c *Conn) Wake(now wheel.Time) {
	if err := c.check(now); err != nil {
		weight := c.node.pool.opts.BreakerFailures
		if errors.Is(err, errIdle) {
			weight = 0
		}
		c.fail(err, weight)
		return
	}
	c.mu.Lock()
	if c.err == nil {
		c.node.pool.wheel.Arm(&c.timer, now+wheel.Time(checkEvery))
	}
	c.flows.forgetIdle(now)
	c.mu.Unlock()
	for _, e := range c.stalled(now) {
		if d, ok := e.sink.(SilenceSink); ok {
			d.OnSilent(e.attempt)
		}
	}
}

// stalled returns the pending requests if the server has been silent for three fifths of PingAfter.
// With the client's defaults that is 300 ms, the earliest that another leader could have been
// elected.
func (c *Conn) stalled(now wheel.Time) []entry {
	read := wheel.Time(c.lastRead.Load())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || c.pending.n == 0 || now-max(c.busySince, read) <= wheel.Time(c.node.pool.opts.PingAfter*3/5) {
		return nil
	}
	return c.pending.all()
}

// check sends a ping if the server has been silent for PingAfter while it owes an answer, or else for
// IdlePing. Any received bytes count as a sign of life. It returns an error if the
// connection should close, after PingTimeout or IdleTimeout.
func (c *Conn) check(now wheel.Time) error {
	o := &c.node.pool.opts
	read := wheel.Time(c.lastRead.Load())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending.n > 1 || (c.pending.n == 1 && c.pingSeq == 0) {
		c.usedAt = now
	}
	switch {
	case c.err != nil:
		return nil
	case c.pingSeq != 0:
		if c.pingAdvancesLocked() {
			c.pingAt = now
		}
		if now-max(c.pingAt, read) > wheel.Time(o.PingTimeout) {
			return ErrSilent
		}
	case c.owedLocked():
		if now-max(c.busySince, read) > wheel.Time(o.PingAfter) {
			c.pingLocked(now)
		}
	case now-c.usedAt > wheel.Time(o.IdleTimeout):
		return errIdle
	case now-read > wheel.Time(o.IdlePing):
		c.pingLocked(now)
	}
	if c.identity == unjoined {
		c.askAgainLocked(now)
	}
	return nil
}

// pingAdvancesLocked reports whether the ping still waits behind earlier requests, of which more has arrived
// since the last check. A slow link would otherwise be cut off in the middle of every large request.
func (c *Conn) pingAdvancesLocked() bool {
	before := c.acknowledged
	if before >= c.beforePing {
		return false
	}
	c.acknowledged = socket.Acknowledged(c.nc)
	return c.acknowledged > before && c.acknowledged < c.beforePing
}

// pingLocked queues a ping and leaves it to the writer. It is exempt from MaxPending: a
// connection that is full of unanswered requests is the one that most needs checking.
func (c *Conn) pingLocked(now wheel.Time) {
	c.expectLocked(now)
	c.pingAt, c.beforePing, c.pingOffset = now, unwritten, c.handed+int64(len(c.wbuf))
	c.pingSeq = c.sendLocked(c.node.pool.ping, entry{sink: (*pinger)(c)})
	if c.wakeLocked() {
		c.wake <- struct{}{} // has room: it was taken by the sleeper's last waking
	}
}

// pinger is the Conn as the sink of its own pings.
type pinger Conn

func (p *pinger) OnReply(uint32, Reply) {
	p.mu.Lock()
	p.pingSeq = 0
	p.mu.Unlock()
}

func (p *pinger) OnLost(uint32, bool, error) {}

// Call sends a request and waits for the reply, whose body is a copy. It is for rare
// calls: to meta servers, between servers, and administration. An error wraps
// ErrNotSent if the server surely has not seen the request.
func (c *Conn) Call(ctx context.Context, request []byte) (Reply, error) {
	w := &waiter{done: make(chan struct{})}
	seq, err := c.Send(request, w, 0, c.node.pool.wheel.Now())
	if err != nil {
		return Reply{}, notSent(err)
	}
	select {
	case <-w.done:
		return w.reply, w.err
	case <-ctx.Done():
		if !c.Forget(seq) {
			return Reply{}, notSent(ctx.Err())
		}
		return Reply{}, ctx.Err()
	}
}

func notSent(err error) error {
	if errors.Is(err, ErrNotSent) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNotSent, err)
}

// waiter is the Sink of Call. Closing done publishes the other fields.
type waiter struct {
	done  chan struct{}
	reply Reply
	err   error
}

func (w *waiter) OnReply(_ uint32, r Reply) {
	w.reply = Reply{Reply: frame.Reply{Error: bytes.Clone(r.Error), Seq: r.Seq, Body: r.Keep()}}
	close(w.done)
}

func (w *waiter) OnLost(_ uint32, sent bool, err error) {
	if w.err = err; !sent {
		w.err = notSent(err)
	}
	close(w.done)
}
