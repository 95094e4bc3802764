package redis

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/socket"
)

const (
	// stalledAfter is how long a write may block before the link starts buffering incoming data.
	stalledAfter = 20 * time.Millisecond
	// maxBacklog is the maximum amount of incoming data that a link buffers.
	maxBacklog = 256 << 20
	readAhead  = 64 << 10
	// writeTimeout is the time limit for a client to read each writeStep bytes of its replies.
	writeTimeout = time.Minute
	writeStep    = 1 << 20
)

var errBacklog = errors.New(
	"the client is sending commands without reading the replies, and there is no memory to buffer more")

// A link is a client connection that keeps receiving data while a write is blocked. Many clients send a whole
// pipeline before they read the first reply, so the client and the server would otherwise deadlock. Reads and
// writes must all be made from one goroutine.
type link struct {
	nc     net.Conn
	direct *socket.Direct
	reader *socket.Direct // used by poll
	spin   *socket.Spinner
	memory *memory
	stall  *time.Timer

	mu       sync.Mutex
	arrived  sync.Cond
	writing  bool
	draining bool     // drain is reading from nc, so Read must not
	backlog  [][]byte // data that drain has read
	bytes    int      // total size of backlog
	err      error    // the error that stopped drain
}

func newLink(nc net.Conn, spinners *socket.Spinners, m *memory) *link {
	l := &link{nc: nc, direct: socket.NewWriter(nc), reader: socket.NewReader(nc), spin: spinners.New(nc), memory: m}
	l.arrived.L = &l.mu
	l.stall = time.AfterFunc(time.Hour, l.drain)
	l.stall.Stop()
	return l
}

func (l *link) Read(b []byte) (int, error) { return l.receive(b, false) }

// receive is like Read. The Boolean argument is a hint that the client will probably send more data immediately;
// see socket.Spinner.
func (l *link) receive(b []byte, soon bool) (int, error) {
	l.mu.Lock()
	for l.draining && len(l.backlog) == 0 {
		l.arrived.Wait()
	}
	if len(l.backlog) == 0 && l.err == nil {
		l.mu.Unlock()
		return l.spin.Read(b, soon)
	}
	defer l.mu.Unlock()
	if len(l.backlog) == 0 {
		return 0, l.err
	}
	n := copy(b, l.backlog[0])
	if l.backlog[0] = l.backlog[0][n:]; len(l.backlog[0]) == 0 {
		l.backlog[0], l.backlog = nil, l.backlog[1:]
	}
	l.bytes -= n
	l.memory.release(n)
	return n, nil
}

// polls reports whether it is currently safe to call poll.
func (l *link) polls() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reader.Usable() && !l.draining && len(l.backlog) == 0 && l.err == nil
}

// poll is a non-blocking Read. Any error is reported by the next Read.
func (l *link) poll(b []byte) int { return l.reader.Do(b) }

// send writes all of b.
func (l *link) send(b []byte) (err error) {
	if l.direct.Usable() { // fast path: most replies fit in the socket buffer
		if b = b[l.direct.Do(b):]; len(b) == 0 {
			return nil
		}
	}
	_ = l.setWriting(true) // the error is sticky, and is checked below
	l.stall.Reset(stalledAfter)
	for n := 0; len(b) > 0 && err == nil; b = b[n:] {
		_ = l.nc.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails only on a closed connection
		n, err = l.nc.Write(b[:min(len(b), writeStep)])
	}
	_ = l.nc.SetWriteDeadline(time.Time{})
	l.stall.Stop()
	if failed := l.setWriting(false); errors.Is(failed, errBacklog) {
		return failed
	}
	return err
}

func (l *link) setWriting(writing bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writing = writing
	return l.err
}

// drain reads incoming data into the backlog while a write is blocked.
func (l *link) drain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining {
		return
	}
	l.draining = true
	buf := make([]byte, readAhead)
	for l.writing && l.err == nil {
		l.mu.Unlock()
		n, err := l.nc.Read(buf)
		l.mu.Lock()
		if l.err = err; l.bytes+n > maxBacklog || !l.memory.take(n) {
			l.err = errBacklog
			_ = socket.Raw(l.nc).Close() // unblocks the write
		} else if n > 0 {
			l.backlog, l.bytes = append(l.backlog, append([]byte(nil), buf[:n]...)), l.bytes+n
		}
		l.arrived.Broadcast()
	}
	l.draining = false
	l.arrived.Broadcast()
}

// close closes the connection and waits for drain to return.
func (l *link) close() {
	_ = l.nc.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.draining {
		l.arrived.Wait()
	}
}
