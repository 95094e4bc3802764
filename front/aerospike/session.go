package aerospike

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/socket"
)

const (
	// inBytes are read ahead. Most requests fit, and are never copied.
	inBytes = 8 << 10
	// moveTimeout is how long a peer may take to give the next part of a request, or to
	// take an answer. Between requests it may be silent for days.
	moveTimeout = 30 * time.Second
	// maxIdleOut is the memory that a connection keeps for its next answer.
	maxIdleOut = 64 << 10
	// logInterval is the least time between two lines about the same trouble.
	logInterval = 10 * time.Second
)

// session serves one connection, one request at a time. Its goroutine owns the fields, except for
// the atomics and running; goroutines that work for the current request only read the others.
//
// Jobs, function calls and the resolver use sessions without a connection (nc is nil) to execute
// commands through the same code; see worker.
type session struct {
	front  *Front
	nc     net.Conn
	remote string
	who    *auth.Caller
	slot   auth.Slot
	in     *bufio.Reader
	large  admission.Intake // requests that do not fit into in
	out    []byte
	agent  string    // what the client has said that it is
	until  time.Time // write deadline

	pinned int32 // the id of the only table that the connection uses, or 0; see pin.go

	ofJob    bool // the session carries out the writes of a job
	compress bool // the request wants its answers compressed

	detailLevel aerospike.DetailLevel // what the request wants to know about failures
	cause       aerospike.Details     // why the request fails; see fail

	// interpreters serve the function calls of a worker that acts for a batch or a job. Otherwise it is nil.
	interpreters *udf.Pool

	// sink takes the answers of a session without a connection, see walk.
	sink func(frames []byte) error

	infoBegan time.Time // of the present request of info commands, which share one deadline
	counted   counted   // where the last command was counted

	one     [1]*command    // backs the command list of a single-record request, to save an allocation
	running sync.WaitGroup // commands under way

	stopping atomic.Bool
	since    atomic.Int64 // Unix nanoseconds of the last answer; 0 while a request is under way
	owed     atomic.Int64 // bytes of the budget for the answer in the making
}

func newSession(f *Front, nc net.Conn, first []byte) *session {
	s := &session{front: f, nc: nc, who: f.o.Gate.Who(nc)}
	if a := nc.RemoteAddr(); a != nil {
		s.remote = a.String()
	}
	s.in = bufio.NewReaderSize(&listen.Peeked{Conn: nc, First: first}, inBytes)
	s.large = admission.Intake{From: source{s}, Budget: f.budget}
	s.since.Store(time.Now().UnixNano())
	return s
}

// source is the rest of a large request.
type source struct{ s *session }

func (r source) Read(b []byte) (int, error)        { return r.s.in.Read(b) }
func (r source) SetReadDeadline(t time.Time) error { return r.s.nc.SetReadDeadline(t) }

// Run implements listen.Session.
func (s *session) Run() {
	defer s.large.Release()
	defer s.nc.Close()
	defer s.settle()
	defer panics.Contain("aerospike", nil)
	defer s.front.o.Guard.Vacate(&s.slot)
	s.front.clients.open.Add(1)
	defer s.front.clients.leave(s)
	for !s.stopping.Load() {
		if err := s.serve(); err != nil {
			if errors.Is(err, aerospike.ErrFrame) || errors.Is(err, aerospike.ErrMessage) || errors.Is(err, admission.ErrMemory) {
				s.front.throttle.Log(s.log().WithError(err), logrus.InfoLevel, "closing", "closing a connection")
			}
			return
		}
	}
}

func (s *session) log() *logrus.Entry { return s.front.o.Log.WithField("remote", s.remote) }

// Resting implements listen.Session.
func (s *session) Resting() time.Duration {
	if since := s.since.Load(); since != 0 {
		return time.Duration(time.Now().UnixNano() - since)
	}
	return 0
}

// Stop implements listen.Session: a request under way is still answered.
func (s *session) Stop() {
	s.stopping.Store(true)
	_ = s.nc.SetReadDeadline(time.Unix(1, 0)) // fails on a closed connection only
}

// Abort implements listen.Session.
func (s *session) Abort(listen.Reason) { _ = socket.Raw(s.nc).Close() }

// serve reads one frame and answers it. An error ends the connection. The wait for a header has no
// deadline, because clients keep idle connections in their pools indefinitely and do not repeat a
// write that fails on one.
func (s *session) serve() error {
	s.large.Rest()
	header, err := s.in.Peek(aerospike.FrameHeaderLen)
	if err != nil {
		return err
	}
	kind, length, err := aerospike.ParseFrame(header)
	if err != nil {
		return err
	}
	if err := s.mayRead(length); err != nil {
		return err
	}
	s.since.Store(0)
	defer func() { s.since.Store(time.Now().UnixNano()) }()
	body, taken, err := s.body(length)
	if err != nil {
		return err
	}
	s.out, s.compress = s.out[:0], false
	s.detailLevel, s.cause = aerospike.DetailNone, aerospike.Details{}
	if err := s.answer(kind, body); err != nil {
		return err
	}
	if _, err := s.in.Discard(taken); err != nil {
		return err
	}
	return s.flush()
}

// body returns the body of the frame whose header has been peeked. A small body aliases the read
// buffer, and the caller must discard taken bytes once it is done with it. A large body is read
// into memory from the budget, and taken is 0.
func (s *session) body(length int) (body []byte, taken int, err error) {
	if whole := aerospike.FrameHeaderLen + length; whole <= inBytes {
		if s.in.Buffered() < whole {
			if err := s.nc.SetReadDeadline(time.Now().Add(s.frameTimeout())); err != nil {
				return nil, 0, err
			}
			defer s.patient()
		}
		b, err := s.in.Peek(whole)
		if err != nil {
			return nil, 0, err
		}
		return b[aerospike.FrameHeaderLen:], whole, nil
	}
	if _, err := s.in.Discard(aerospike.FrameHeaderLen); err != nil {
		return nil, 0, err
	}
	defer s.patient()
	s.large.Step = s.frameTimeout()
	body, err = s.large.Next(length)
	return body, 0, err
}

// patient clears the read deadline. It checks stopping afterwards, because it may just have erased
// the deadline by which a concurrent Stop interrupts reads.
func (s *session) patient() {
	_ = s.nc.SetReadDeadline(time.Time{}) // fails on a closed connection only
	if s.stopping.Load() {
		_ = s.nc.SetReadDeadline(time.Unix(1, 0)) // Stop came in between
	}
}

// answer dispatches a frame by its type and appends the reply to s.out. Long replies are flushed
// along the way. A compressed frame is unpacked and dispatched again.
func (s *session) answer(kind aerospike.Type, body []byte) error {
	switch kind {
	case aerospike.TypeInfo:
		s.info(body)
		return nil
	case aerospike.TypeMessage:
		if s.front.o.Guard.Occupy(&s.slot, s.who) != nil { // not for info: a client must be able to watch the cluster
			s.last(aerospike.QuotaExceeded)
			return nil
		}
		return s.message(body)
	case aerospike.TypeAdmin:
		return s.admin(body)
	}
	kind, inner, err := s.unpack(body)
	if err != nil {
		return err
	}
	defer s.hold()()
	return s.answer(kind, inner)
}

// unpack decompresses a frame. The declared size is checked and charged before it is allocated.
// Nested compression is rejected, which bounds the recursion in answer.
func (s *session) unpack(body []byte) (aerospike.Type, []byte, error) {
	if len(body) < 8 {
		return 0, nil, aerospike.ErrFrame
	}
	size := binary.BigEndian.Uint64(body)
	if size < aerospike.FrameHeaderLen || size > aerospike.FrameHeaderLen+aerospike.MaxBody {
		return 0, nil, aerospike.ErrFrame
	}
	if err := s.mayRead(int(size)); err != nil {
		return 0, nil, err
	}
	if !s.afford(int(size)) {
		return 0, nil, admission.ErrMemory
	}
	z, err := zlib.NewReader(bytes.NewReader(body[8:]))
	if err != nil {
		return 0, nil, aerospike.ErrFrame
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(z, frame); err != nil {
		return 0, nil, aerospike.ErrFrame
	}
	kind, n, err := aerospike.ParseFrame(frame)
	if err != nil || kind == aerospike.TypeCompressed || n != len(frame)-aerospike.FrameHeaderLen {
		return 0, nil, aerospike.ErrFrame
	}
	return kind, frame[aerospike.FrameHeaderLen:], nil
}

// refuse answers with a result code, and with its details if the client wants them.
func (s *session) refuse(code uint8) { s.replyWithDetails(aerospike.Message{Result: code}) }

// last appends the message that terminates the answer to a batch or a query.
func (s *session) last(code uint8) {
	s.replyWithDetails(aerospike.Message{Result: code, Info3: aerospike.Info3Last})
}

func (s *session) replyWithDetails(m aerospike.Message) {
	addDetails(&m, s.detailLevel, s.cause)
	s.reply(&m)
}

// reply appends a frame with one message.
func (s *session) reply(m *aerospike.Message) {
	begin := s.beginFrame()
	s.out = append(append(m.AppendHeader(s.out), m.Fields...), m.Ops...)
	s.endFrame(begin)
}

// beginFrame starts a frame of messages in out, and returns its place for endFrame.
func (s *session) beginFrame() int {
	s.out = aerospike.AppendFrameHeader(s.out, aerospike.TypeMessage)
	return len(s.out) - aerospike.FrameHeaderLen
}

// endFrame completes the frame, or takes it back if it has stayed empty.
func (s *session) endFrame(begin int) {
	if aerospike.EndFrame(s.out, begin); len(s.out) == begin+aerospike.FrameHeaderLen {
		s.out = s.out[:begin]
	}
}

// flush sends s.out and releases the memory charged for it, even if sending fails.
func (s *session) flush() error {
	err := s.send(s.out)
	if s.out = s.out[:0]; cap(s.out) > maxIdleOut {
		s.out = nil
	}
	s.settle()
	return err
}

// send writes frames to the connection, or to the sink. The write deadline is renewed only when
// half of it has passed, so a write gets between half and all of moveTimeout.
func (s *session) send(frames []byte) error {
	if s.sink != nil {
		return s.sink(frames)
	}
	if s.compress {
		frames = compressed(frames)
	}
	if now := time.Now(); s.until.Sub(now) < moveTimeout/2 { // not for each answer: it costs as much as a small one
		s.until = now.Add(moveTimeout)
		if err := s.nc.SetWriteDeadline(s.until); err != nil {
			return err
		}
	}
	_, err := s.nc.Write(frames)
	if err != nil {
		_ = s.nc.Close() // part of a frame may be out, so nothing can follow
	}
	return err
}

// settle returns the memory reserved by afford to the budget, except for what hold has taken over.
func (s *session) settle() {
	if owed := s.owed.Swap(0); owed > 0 {
		s.front.budget.Add(-owed)
	}
}

// hold keeps what the session has taken of the budget so far until release is called. It is for memory
// that outlives the next flush.
func (s *session) hold() (release func()) {
	held := s.owed.Swap(0)
	return func() { s.front.budget.Add(-held) }
}

// abandoned probes the connection with a short read, and reports whether the client has gone or the
// session is stopping. The probe would consume a byte of a pipelined request, so receiving data
// also ends the session.
func (s *session) abandoned() bool {
	defer s.patient()
	_ = s.nc.SetReadDeadline(time.Now().Add(time.Millisecond)) // fails on a closed connection only
	if _, err := s.nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		s.stopping.Store(true)
	}
	return s.stopping.Load()
}
