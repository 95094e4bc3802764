package redis

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

const (
	// firstBuffer is the initial size of the input buffer. The buffer grows once a read fills it.
	firstBuffer = 1 << 10
	// idleBuffer is the size to which a connection's buffers shrink after a large command.
	idleBuffer = 16 << 10
	// pipelineBuffer is the size of the input buffer when commands arrive faster than they are executed.
	pipelineBuffer = 64 << 10
	// maxGrowth is the maximum amount by which the input buffer grows at a time, so that a large command wastes
	// little memory.
	maxGrowth = 4 << 20
	// flushAt is the size at which buffered replies are sent even though more commands are waiting.
	flushAt = 64 << 10
	// flushAfter is the time after which buffered replies are sent even though more commands are waiting.
	// Flushing also detects promptly that the client has disconnected.
	flushAfter = 100 * time.Millisecond
	// commandTimeout is how long a client may pause in the middle of sending a command that is larger than
	// idleBuffer.
	commandTimeout = time.Minute
	// findTimeout is the timeout for asking the meta servers which table has a given database number.
	findTimeout = 5 * time.Second
)

var pipelineBuffers = sync.Pool{New: func() any { return new([pipelineBuffer]byte) }}

var errNoMemory = errors.New("the server currently has no memory for a command this large")

// session is one client connection. Only the methods of listen.Session may be called from goroutines other
// than the one that executes Run.
type session struct {
	front  *Front
	guard  *auth.Guard
	nc     net.Conn
	link   *link
	memory memory
	id     int64
	peer   string
	opened time.Time

	stopped   atomic.Bool
	restingAt atomic.Int64 // when it started waiting for a command, in nanoseconds after opened; 0 while busy

	in       []byte // input that was received but not yet executed
	small    []byte // backing array for in, except during large commands
	deadline bool   // a read deadline is set
	parser   resp.Parser
	args     [][]byte
	out      resp.Writer
	quit     bool // close the connection after sending out
	sendErr  error
	left     bool // the client has disconnected; its pending writes still run, but reads are skipped

	// relayed is the ID of the script that this session runs on behalf of another server. withdrawn is set if
	// that script must not run here after all.
	relayed    kv.WriteID
	withdrawn  bool
	combined   kv.CombinedRequests // replies of the relayed scripts in the group that this session is committing
	anyReplica bool                // set by READONLY
	who        *auth.Caller
	slot       auth.Slot
	database   string
	selected   *route.Description // cached table for database, reset on each socket read; nil if not looked up
	pinned     int32              // ID of the table to which the current command is pinned, or 0
	client     struct{ name, library, version string }
	batch      batch
	txn        transaction
}

func newSession(f *Front, nc net.Conn, first []byte) *session {
	s := &session{
		front: f, guard: f.o.Gate.Guard(), nc: nc, id: f.lastID.Add(1), peer: nc.RemoteAddr().String(), opened: time.Now(),
		who: f.o.Gate.Who(nc), database: "0",
	}
	s.in, s.memory.budget = first, f.budget
	s.link = newLink(nc, &f.spinners, &s.memory)
	if s.link.polls() {
		s.resizeSmall(firstBuffer)
	} else { // without polling, a small buffer would split the first pipeline
		s.resizeSmall(idleBuffer)
	}
	s.batch.init(s)
	return s
}

// resizeSmall replaces the small input buffer with one of the given size, keeping the pending input.
func (s *session) resizeSmall(size int) {
	s.small = make([]byte, size)
	s.in = s.small[:copy(s.small, s.in)]
}

// Run implements listen.Session.
func (s *session) Run() {
	s.front.connected.Add(1)
	defer func() {
		s.link.close()
		s.memory.release(int(s.memory.held.Load()))
		s.guard.Vacate(&s.slot)
		s.front.connected.Add(-1)
	}()
	var err error
	for err == nil && !s.quit {
		if err = s.executeAll(); err == nil && !s.quit {
			err = s.receive()
		}
	}
	s.end(err)
}

// end handles the error that ended the session. If the server is closing the connection, it reports the
// reason to the client and in the log.
func (s *session) end(err error) {
	var violation resp.Error
	reason := ""
	switch {
	case errors.Is(err, resp.ErrHTTP): // do not reply, or a web page could identify this service
		reason = "http"
	case errors.As(err, &violation):
		reason = "protocol"
		s.out.Error("ERR " + violation.Error())
	case errors.Is(err, errNoMemory):
		reason = "memory"
		s.out.Error("OOM " + err.Error())
	case errors.Is(err, errBacklog):
		reason = "memory"
	default:
		return
	}
	s.front.closed.WithLabelValues(reason).Inc()
	s.front.throttle.Log(s.front.o.Log.WithError(err).WithField("remote", s.peer), logrus.InfoLevel, reason, "connection closed")
	if len(s.out.Buf) > 0 && s.flush() == nil {
		s.linger()
	}
}

// linger briefly discards any further input before the connection is closed. Closing a socket with unread
// data resets the connection, and the client might then miss the last reply.
func (s *session) linger() {
	if half, ok := s.nc.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = s.nc.SetReadDeadline(time.Now().Add(time.Second))
		_, _ = io.Copy(io.Discard, s.link)
	}
}

// executeAll executes all complete commands in the input buffer, and sends their replies.
func (s *session) executeAll() (err error) {
	rest := s.in
	var flushed time.Time
	for n := 0; !s.quit; rest = rest[n:] {
		limit := resp.MaxCommand
		if s.guard.On() && s.guard.Stranger(s.who) {
			limit = auth.StrangerBytes
		}
		if s.args, n, err = s.parser.Parse(s.args[:0], rest, limit); n == 0 {
			break
		}
		pipelined := len(rest) > n
		if len(s.args) > 0 {
			s.execute(s.args, pipelined)
		}
		if s.flushIfLong(); pipelined {
			flushed = s.flushIfSlow(flushed)
		}
	}
	s.batch.finish()
	s.batch.returnSpares()
	s.keep(rest)
	if failed := s.flush(); err == nil {
		err = failed
	}
	return err
}

// keep moves the given bytes, which are the start of an incomplete command, to the front of the input buffer. It
// releases a large buffer that is no longer needed.
func (s *session) keep(rest []byte) {
	switch {
	case len(rest) == len(s.in):
	case cap(s.in) > idleBuffer && len(rest) < idleBuffer:
		s.memory.release(cap(s.in) - idleBuffer)
		large := s.in[:cap(s.in)]
		if s.in, s.args = s.small[:copy(s.small, rest)], nil; len(large) == pipelineBuffer {
			pipelineBuffers.Put((*[pipelineBuffer]byte)(large))
		}
	default:
		s.in = s.in[:copy(s.in, rest)]
	}
}

// flushIfLong sends the buffered replies if they have reached flushAt bytes. Any error is reported by the
// next flush.
func (s *session) flushIfLong() {
	if len(s.out.Buf) >= flushAt {
		_ = s.flush()
	}
}

// flushIfSlow sends a pipeline's buffered replies once every flushAfter. After each such flush, it ends the
// session if the server is stopping. The argument is the start of the current interval, or zero on the first
// call. The result is the argument for the next call.
func (s *session) flushIfSlow(since time.Time) time.Time {
	now := s.front.o.Now()
	switch {
	case since.IsZero():
	case now.Sub(since) < flushAfter:
		return since
	default:
		_ = s.flush()
		s.quit = s.quit || s.stopped.Load()
	}
	return now
}

// flush sends the buffered replies. It discards them if the client has disconnected, or if an earlier send
// error has ended the session.
func (s *session) flush() error {
	if len(s.out.Buf) > 0 && s.sendErr == nil && !s.left {
		if err := s.link.send(s.out.Buf); errors.Is(err, errBacklog) || errors.Is(err, os.ErrDeadlineExceeded) {
			s.sendErr, s.quit = err, true
		} else {
			s.left = err != nil
		}
	}
	if s.out.Buf = s.out.Buf[:0]; cap(s.out.Buf) > 2*flushAt {
		s.out.Buf = nil
	}
	return s.sendErr
}

// receive blocks until more input has arrived.
func (s *session) receive() error {
	if len(s.in) == cap(s.in) {
		more := min(cap(s.in), maxGrowth, resp.MaxCommand+idleBuffer-cap(s.in))
		if !s.memory.take(more) {
			return errNoMemory
		}
		s.in = append(make([]byte, 0, cap(s.in)+more), s.in...)
	}
	s.setDeadline()
	if s.stopped.Load() { // check after setDeadline, which may have overwritten the deadline set by Stop
		return net.ErrClosed
	}
	if len(s.in) == 0 && !s.txn.open {
		s.restingAt.Store(int64(time.Since(s.opened)) | 1)
	}
	n, err := s.link.receive(s.in[len(s.in):cap(s.in)], len(s.in) == 0)
	s.restingAt.Store(0)
	s.in, s.selected = s.in[:len(s.in)+n], nil
	if n > 0 {
		s.receiveMore()
		return nil
	}
	return err
}

// receiveMore is called after a read. If the read filled the small buffer, it grows the buffer and reads any
// further input that has already arrived, so that more commands can share a transaction.
func (s *session) receiveMore() {
	if len(s.in) == firstBuffer && cap(s.in) == firstBuffer {
		s.resizeSmall(idleBuffer)
		s.poll()
	}
	if len(s.in) == idleBuffer && cap(s.in) == idleBuffer && s.link.polls() && s.memory.take(pipelineBuffer-idleBuffer) {
		s.in = append(pipelineBuffers.Get().(*[pipelineBuffer]byte)[:0], s.in...)
		s.poll()
	}
}

// poll reads any input that has already arrived, if the link supports non-blocking reads.
func (s *session) poll() {
	if s.link.polls() {
		s.in = s.in[:len(s.in)+s.link.poll(s.in[len(s.in):cap(s.in)])]
	}
}

// setDeadline sets a read deadline if the client has not authenticated, or is holding a large input buffer.
// Otherwise it clears the deadline.
func (s *session) setDeadline() {
	stranger := s.guard.On() && s.guard.Stranger(s.who)
	s.memory.proven.Store(!stranger)
	var at time.Time
	switch {
	case stranger:
		at = time.Now().Add(auth.StrangerTimeout)
	case cap(s.in) > idleBuffer:
		at = time.Now().Add(commandTimeout)
	case !s.deadline:
		return
	}
	s.deadline = !at.IsZero()
	_ = s.nc.SetReadDeadline(at) // fails only on a closed connection
}

// execute runs a command or adds it to the batch. The Boolean argument is true if more input has already arrived
// after the command.
func (s *session) execute(args [][]byte, pipelined bool) {
	c := findCommand(args[0])
	if c != nil {
		s.front.calls[c.index].Inc()
	}
	s.noteIfUnknown(c, args)
	switch refusal := s.refusal(c, args); {
	case refusal != "":
		s.batch.finish()
		s.reject(c, refusal)
	case s.txn.open && !c.is(immediate):
		s.enqueue(c, args)
	case c.composes(args):
		s.batch.finish()
		s.serveJob(c, args)
	case s.left && c.plan != nil && !c.op.Write():
	case c.plan != nil:
		s.batch.submit(c, args, pipelined)
	default:
		s.batch.finish()
		c.serve(s, args)
	}
}

// refusal returns the error reply for a command that must be rejected immediately, even inside MULTI. It
// returns "" if the command is acceptable.
func (s *session) refusal(c *command, args [][]byte) string {
	switch {
	case c == nil:
		return fmt.Sprintf("ERR unknown command '%s': not supported by Arion", quoted(args[0]))
	case !c.takes(len(args)):
		return errArity(c.name)
	case !s.guard.On() || c.is(noAuth):
		return ""
	case s.guard.Starting():
		return errStarting
	case s.unproven():
		s.guard.Audit(s.who, auth.Event{Remote: s.peer, Call: c.name, Err: acl.ErrRefused})
		s.quit = s.who.ByPassword() // clients send their password again only on a new connection
		return "NOAUTH Authentication required."
	case s.guard.Occupy(&s.slot, s.who) != nil:
		s.quit = true
		return "ERR max number of clients reached for this user"
	}
	return ""
}

func (s *session) unproven() bool {
	return s.guard.On() && (s.guard.Stranger(s.who) || s.guard.Lapsed(s.who))
}

// Resting implements listen.Session.
func (s *session) Resting() time.Duration {
	if since := s.restingAt.Load(); since != 0 {
		return time.Since(s.opened) - time.Duration(since)
	}
	return 0
}

// Stop implements listen.Session.
func (s *session) Stop() {
	s.stopped.Store(true)
	_ = s.nc.SetReadDeadline(time.Now()) // fails only on a closed connection
}

// Abort implements listen.Session.
func (s *session) Abort(listen.Reason) {
	s.stopped.Store(true)
	_ = socket.Raw(s.nc).Close() // Run returns even if Close fails
}
