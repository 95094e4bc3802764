package thrift

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/socket"
)

const (
	// maxQueued is the maximum number of queued calls per connection, and therefore also the maximum size of a
	// batch.
	maxQueued = 128
	// transferTimeout is the time limit for a client to finish sending a call that it has started, and to read
	// a reply.
	transferTimeout = time.Minute
	// lingerTimeout is how long the server discards input from a client that is still sending when its
	// connection is being closed.
	lingerTimeout = 2 * time.Second
)

// session is one client connection. The goroutine that executes Run decodes calls and queues them, while a
// second goroutine executes the queued calls.
type session struct {
	*Front
	guard  *auth.Guard
	nc     net.Conn
	peer   string
	opened time.Time
	ctx    context.Context // cancelled when replies can no longer be delivered
	cancel context.CancelFunc

	link    link
	decoder decoder
	out     *bufio.Writer // owned by the goroutine that is executing the queue
	who     *auth.Caller
	slot    auth.Slot

	heldBytes atomic.Int64 // bytes reserved from the front's budget
	openCalls atomic.Int32
	answered  atomic.Int64 // time of the last reply, in nanoseconds after opened

	mu      sync.Mutex
	changed sync.Cond
	queue   []*call
	running bool
}

func newSession(f *Front, nc net.Conn, first []byte) *session {
	s := &session{Front: f, guard: f.o.Gate.Guard(), nc: nc, peer: nc.RemoteAddr().String(), opened: time.Now()}
	s.who = f.o.Gate.Who(nc)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.link.conn = &listen.Peeked{Conn: nc, First: first}
	s.decoder.in.from = bufio.NewReaderSize(&s.link, bufferBytes)
	s.out = bufio.NewWriterSize(&s.link, bufferBytes)
	s.changed.L = &s.mu
	return s
}

// Run implements listen.Session.
func (s *session) Run() {
	defer func() {
		s.cancel()
		s.guard.Vacate(&s.slot)
		_ = s.nc.Close() // a failure to close cannot be handled
	}()
	sending := s.receiveAll() || s.openCalls.Load() > 0
	s.awaitIdle()
	// Drain the input first. Closing a socket with unread data resets the connection, and the client might lose
	// its last replies.
	if half, ok := s.nc.(interface{ CloseWrite() error }); sending && ok && half.CloseWrite() == nil {
		_ = s.nc.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.Copy(io.Discard, s.nc)
	}
}

// receiveAll reads calls until the connection must be closed. It reports whether it stopped in the middle of
// a call.
func (s *session) receiveAll() (midway bool) {
	in := s.decoder.in.from
	var err error
	s.link.limitReads(auth.StrangerTimeout)
	s.decoder.dialect, err = dialect.Detect(in)
	if errors.Is(err, dialect.ErrUnknown) {
		c := s.newCall()
		c.prepare(message{refusal: protocolError(err)})
		s.submit(c, true)
		return true
	}
	for err == nil {
		if !s.receive() {
			return true
		}
		s.link.limitReads(0)
		_, err = in.Peek(1)
	}
	return false
}

// receive reads and submits one call, and reports whether the connection can be used for further calls.
func (s *session) receive() bool {
	c := s.newCall()
	limit, timeout := maxCallBytes, transferTimeout
	if c.stranger {
		limit, timeout = auth.StrangerBytes, auth.StrangerTimeout
	}
	s.link.limitReads(timeout)
	s.decoder.in.charge = c.chargeArrival
	m, inStep := s.decoder.next(limit)
	if m.refusal == nil || errors.Is(m.refusal, errCallTooLarge) {
		if err := s.admit(&m); err != nil {
			m.refusal = err
		}
	}
	if !inStep && s.link.stopped.Load() {
		m.refusal = errClosing
	}
	c.prepare(m)
	if c.stranger || m.effect == setsUser { // this call may change the user of the next call
		s.awaitIdle()
		s.submit(c, true)
	} else { // TLS delivers one record at a time, so an empty buffer does not rule out a pipeline
		s.submit(c, s.decoder.in.from.Buffered() == 0 && !cert.Encrypted(s.nc))
	}
	return inStep
}

// submit queues a call. The Boolean argument is true if no other call is expected to follow. In that case, if
// the connection is idle, the call runs on the current goroutine, which saves a context switch.
func (s *session) submit(c *call, alone bool) {
	s.mu.Lock()
	for len(s.queue) >= maxQueued {
		s.changed.Wait()
	}
	s.queue = append(s.queue, c)
	idle := !s.running
	s.running = true
	s.mu.Unlock()
	if idle && alone {
		s.work()
	} else if idle {
		s.workers.Go(s.work)
	}
}

func (s *session) work() {
	for batch := s.takeBatch(); len(batch) > 0; batch = s.takeBatch() {
		s.runBatch(batch)
	}
}

// takeBatch removes the next batch of calls from the queue. If the queue is empty, it marks the connection as
// idle.
func (s *session) takeBatch() []*call {
	s.mu.Lock()
	defer s.mu.Unlock()
	batch := s.queue[:batchLen(s.queue)]
	s.queue = s.queue[len(batch):]
	s.running = len(batch) > 0
	s.changed.Broadcast()
	return batch
}

func (s *session) awaitIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.running {
		s.changed.Wait()
	}
}

// send writes a call's reply to the output buffer, and releases the call.
func (s *session) send(c *call) {
	_, _ = s.out.Write(c.answer) // any error is reported again by flush
	c.release()
}

func (s *session) flush() {
	if s.out.Flush() != nil {
		s.Abort("")
	}
}

// Resting implements listen.Session.
func (s *session) Resting() time.Duration {
	if s.openCalls.Load() > 0 {
		return 0
	}
	return time.Since(s.opened) - time.Duration(s.answered.Load())
}

// Stop implements listen.Session.
func (s *session) Stop() { s.link.stop() }

// Abort implements listen.Session.
func (s *session) Abort(listen.Reason) {
	s.cancel()
	_ = socket.Raw(s.nc).Close() // Run returns even if Close fails
}
