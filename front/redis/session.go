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
	// firstBuffer is the size of the buffer for commands until a read fills it.
	firstBuffer = 1 << 10
	// idleBuffer is the size of the buffers of a connection between large commands.
	idleBuffer = 16 << 10
	// pipelineBuffer is the size of the buffer for commands that arrive faster than they run.
	pipelineBuffer = 64 << 10
	// maxGrowth bounds the step by which the buffer grows, so that little of the memory for a large command is unused.
	maxGrowth = 4 << 20
	// flushAt is the length at which replies are sent although more commands are waiting.
	flushAt = 64 << 10
	// flushAfter is the same as a time, for slow commands. It also shows soon whether the client is still there.
	flushAfter = 100 * time.Millisecond
	// commandTimeout is how long a client may pause in the middle of a command that has outgrown idleBuffer.
	commandTimeout = time.Minute
	// findTimeout bounds the wait for the meta servers to say which table has a number.
	findTimeout = 5 * time.Second
)

var pipelineBuffers = sync.Pool{New: func() any { return new([pipelineBuffer]byte) }}

var errNoMemory = errors.New("the server currently has no memory for a command this large")

// session is one connection. Only the methods of listen.Session are for other goroutines than Run's.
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
	restingAt atomic.Int64 // since when it waits for a command, in nanoseconds after opened; 0 while it works

	in       []byte // received and not yet executed
	small    []byte // the buffer of in between large commands
	deadline bool   // one is set for reads
	parser   resp.Parser
	args     [][]byte
	out      resp.Writer
	quit     bool // the connection ends once out is sent
	sendErr  error
	left     bool // the client has closed the connection, so only its writes are still worth running

	// relayed is the id of another server's script that the session runs, and withdrawn says that it is not to run here.
	relayed    kv.WriteID
	withdrawn  bool
	riders     kv.Riders // of the group that it commits
	anyReplica bool      // after READONLY
	who        *auth.Caller
	slot       auth.Slot
	database   string
	selected   *route.Description // its table, until the next read; nil if not looked up
	pinned     int32              // the id of the table that the present command stays with, or 0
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
	} else { // a small buffer would cut the first pipeline in two
		s.resizeSmall(idleBuffer)
	}
	s.batch.init(s)
	return s
}

// resizeSmall moves what has been received to a new small buffer.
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

// end tells the client and the operator why the server closes the connection, if it does.
func (s *session) end(err error) {
	var violation resp.Error
	reason := ""
	switch {
	case errors.Is(err, resp.ErrHTTP): // which is not answered, or the page would learn what listens here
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

// linger discards what the client is still sending, for a moment. To close a socket with unread data
// resets the connection, and the client might not see the last reply.
func (s *session) linger() {
	if half, ok := s.nc.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = s.nc.SetReadDeadline(time.Now().Add(time.Second))
		_, _ = io.Copy(io.Discard, s.link)
	}
}

// executeAll executes the whole commands that have been received, and sends their replies.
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

// keep moves the beginning of an incomplete command to the front of the buffer.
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

// flushIfLong keeps replies from piling up. An error shows at the next flush.
func (s *session) flushIfLong() {
	if len(s.out.Buf) >= flushAt {
		_ = s.flush()
	}
}

// flushIfSlow sends the replies of a pipeline every flushAfter, and ends a slow one if the server is stopping. It takes
// and returns the time from which that counts, which is zero at first.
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

// flush sends the replies so far. It discards them if the client has left, and also after any other error,
// which ends the session.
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

// receive waits for more bytes.
func (s *session) receive() error {
	if len(s.in) == cap(s.in) {
		more := min(cap(s.in), maxGrowth, resp.MaxCommand+idleBuffer-cap(s.in))
		if !s.memory.take(more) {
			return errNoMemory
		}
		s.in = append(make([]byte, 0, cap(s.in)+more), s.in...)
	}
	s.setDeadline()
	if s.stopped.Load() { // after the deadline, or that of Stop might be overwritten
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

// receiveMore follows a read. If that has filled the small buffer, it adds what else has arrived, so that more commands
// can share a transaction.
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

// poll adds what has arrived, if the link can tell without waiting.
func (s *session) poll() {
	if s.link.polls() {
		s.in = s.in[:len(s.in)+s.link.poll(s.in[len(s.in):cap(s.in)])]
	}
}

// setDeadline limits the wait for a client that has not logged in, or that ties up memory.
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
	_ = s.nc.SetReadDeadline(at) // fails on a closed connection only
}

// execute answers a command, or adds it to the batch. pipelined says that another has arrived behind it.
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

// refusal returns the error for a command that may not even be queued, or "".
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
	_ = s.nc.SetReadDeadline(time.Now()) // fails on a closed connection only
}

// Abort implements listen.Session.
func (s *session) Abort(listen.Reason) {
	s.stopped.Store(true)
	_ = socket.Raw(s.nc).Close() // Run ends either way
}
