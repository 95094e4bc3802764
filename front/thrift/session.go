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
	// maxQueued bounds the calls of a connection that wait, and so those that run together.
	maxQueued = 128
	// transferTimeout is how long a client may take to send a call once it has begun, and to read an answer.
	transferTimeout = time.Minute
	// lingerTimeout bounds the wait for a client that is still sending when the server ends its connection.
	lingerTimeout = 2 * time.Second
)

// session is one connection. Run's goroutine decodes calls and queues them, while another one works off the queue.
type session struct {
	*Front
	guard  *auth.Guard
	nc     net.Conn
	peer   string
	opened time.Time
	ctx    context.Context // ends when no answer can be delivered any more
	cancel context.CancelFunc

	link    link
	decoder decoder
	out     *bufio.Writer // belongs to whoever has set running
	who     *auth.Caller
	slot    auth.Slot

	heldBytes atomic.Int64 // of the front's budget
	openCalls atomic.Int32
	answered  atomic.Int64 // the time of the last answer, in nanoseconds after opened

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
		_ = s.nc.Close() // nothing can be done about a failure
	}()
	sending := s.receiveAll() || s.openCalls.Load() > 0
	s.awaitIdle()
	// Closing a socket with unread data resets it, and the client might lose its last answers.
	if half, ok := s.nc.(interface{ CloseWrite() error }); sending && ok && half.CloseWrite() == nil {
		_ = s.nc.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.Copy(io.Discard, s.nc)
	}
}

// receiveAll reads calls until the connection has to end. It reports whether that was in the middle of one.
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

// receive reads and submits one call, and reports whether another can follow.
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
	if c.stranger || m.effect == setsUser { // the next call may have another user
		s.awaitIdle()
		s.submit(c, true)
	} else { // TLS hands over one record at a time, which hides a pipeline
		s.submit(c, s.decoder.in.from.Buffered() == 0 && !cert.Encrypted(s.nc))
	}
	return inStep
}

// submit queues a call. If it is alone and the connection is idle, it runs on this goroutine, which saves a switch.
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

// takeBatch takes calls off the queue. If there are none, the connection is idle from now on.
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

// send buffers the answer of a call, and ends the call.
func (s *session) send(c *call) {
	_, _ = s.out.Write(c.answer) // flush gets the error too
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
	_ = socket.Raw(s.nc).Close() // Run ends either way
}
