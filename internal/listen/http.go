package listen

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/socket"
)

const (
	httpHeaderTimeout = 10 * time.Second
	httpIdleTimeout   = 2 * time.Minute
	// httpWriteTimeout leaves room for a CPU profile of some minutes.
	httpWriteTimeout = 5 * time.Minute
	httpMaxHeader    = 64 << 10
	// httpMoveTimeout is how long a peer may take to send the body of its request, and
	// to take each piece of the answer.
	httpMoveTimeout = 10 * time.Second
	// httpTurns requests are served at once. A profile stops all goroutines for a
	// moment, and metrics take memory until they are read.
	httpTurns = 8
)

// HTTP is the Front that serves an http.Handler. It feeds its connections to a net/http server,
// which is started with the first of them.
type HTTP struct {
	server *http.Server
	conns  *Handed
	served chan struct{}
	begin  sync.Once

	spinners socket.Spinners
}

// NewHTTP makes the front.
func NewHTTP(h http.Handler) *HTTP {
	return &HTTP{conns: NewHanded(), served: make(chan struct{}), server: &http.Server{
		Handler:           reportingPanics(inTurn(h)),
		ReadHeaderTimeout: httpHeaderTimeout,
		IdleTimeout:       httpIdleTimeout,
		WriteTimeout:      httpWriteTimeout,
		MaxHeaderBytes:    httpMaxHeader,
		ConnContext: func(ctx context.Context, nc net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, nc)
		},
		ConnState: func(nc net.Conn, state http.ConnState) { nc.(*httpConn).turned(state) },
		// net/http reports every half-closed connection; nobody wants to know.
		ErrorLog: log.New(io.Discard, "", 0),
	}}
}

// reportingPanics logs and counts a handler's panic, and then has net/http close the connection. A part of the answer
// may have been sent, and a write may have been applied.
func reportingPanics(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer panics.Contain("http", func() { panic(http.ErrAbortHandler) })
		h.ServeHTTP(w, r)
	})
}

type connKey struct{}

// ConnOf returns the connection of a request, or nil if the request did not come through an HTTP
// front. Use it instead of r.TLS: TLS is terminated before net/http gets the connection.
func ConnOf(r *http.Request) net.Conn {
	if c, ok := r.Context().Value(connKey{}).(*httpConn); ok {
		return c.Conn
	}
	return nil
}

var gatherBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// SendWhole calls write, which answers r, and sends the answer with one system call. Otherwise net/http sends the first
// 4 KiB separately. The answer is copied, so it should not be large.
func SendWhole(w http.ResponseWriter, r *http.Request, write func()) {
	c, ok := r.Context().Value(connKey{}).(*httpConn)
	if !ok {
		write()
		return
	}
	answer := gatherBuffers.Get().(*bytes.Buffer)
	defer gatherBuffers.Put(answer)
	answer.Reset()
	c.gather(answer, func() {
		write()
		_ = http.NewResponseController(w).Flush() // a buffer takes everything
	})
	if _, err := c.Write(answer.Bytes()); err != nil {
		_ = socket.Raw(c).Close() // net/http believes that the answer was sent
	}
}

// Scheme is http or https, as the request came.
func Scheme(r *http.Request) string {
	if _, secure := ConnOf(r).(*tls.Conn); secure {
		return "https"
	}
	return "http"
}

// Match implements Front.
func (f *HTTP) Match(first []byte) bool {
	switch string(first) {
	case "GET ", "HEAD", "POST", "PUT ", "PATC", "DELE", "OPTI", "TRAC", "QUER":
		return true
	}
	return false
}

// Open implements Front.
func (f *HTTP) Open(nc net.Conn, first []byte) Session {
	f.begin.Do(func() {
		go func() {
			defer close(f.served)
			_ = f.server.Serve(f.conns) // ends with Close only
		}()
	})
	return &httpConn{
		Peeked: Peeked{Conn: nc, First: first}, front: f, busy: true, since: time.Now(), closed: make(chan struct{}),
		reader: f.spinners.New(nc), writer: socket.NewWriter(nc),
	}
}

// Close implements Front. Idle connections are closed at once, and the others when their request
// has been answered or ctx ends.
func (f *HTTP) Close(ctx context.Context) error {
	f.begin.Do(func() { close(f.served) }) // it never began, and will not
	err := f.server.Shutdown(ctx)
	if err != nil {
		_ = f.server.Close()
	}
	_ = f.conns.Close()
	<-f.served
	return err
}

// httpConn is both the net.Conn that net/http serves and the Session that the Server sees. Its
// Close method is how the session learns that net/http is done with the connection.
type httpConn struct {
	Peeked
	front  *HTTP
	until  time.Time // the last write deadline of net/http
	once   sync.Once
	closed chan struct{}

	reader   *socket.Spinner
	writer   *socket.Direct
	gathered *bytes.Buffer // unless nil, it takes the writes

	mu    sync.Mutex
	busy  bool // with a request
	since time.Time
}

// Run implements Session: net/http does the work on its own goroutine.
func (c *httpConn) Run() {
	if !c.front.conns.Put(c) {
		_ = c.Close()
	}
	<-c.closed
}

// Stop implements Session: Shutdown lets requests end.
func (c *httpConn) Stop() {}

// Abort implements Session.
func (c *httpConn) Abort(Reason) {
	_ = socket.Raw(c).Close() // so that Close cannot wait for the peer
	_ = c.Close()
}

// Resting implements Session.
func (c *httpConn) Resting() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy {
		return 0
	}
	return time.Since(c.since)
}

// turned notes when a request begins and ends.
func (c *httpConn) turned(state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy, c.since = state != http.StateIdle, time.Now()
}

// Read polls for a moment between requests, since a lone caller is likely to send the next one at once.
func (c *httpConn) Read(b []byte) (int, error) {
	if len(c.First) > 0 {
		return c.Peeked.Read(b)
	}
	c.mu.Lock()
	idle := !c.busy
	c.mu.Unlock()
	return c.reader.Read(b, idle)
}

// gather diverts what is written during a call of write.
func (c *httpConn) gather(into *bytes.Buffer, write func()) {
	c.gathered = into
	defer func() { c.gathered = nil }()
	write()
}

// SetWriteDeadline keeps the time at which net/http gives up. Only a write that has to wait needs a timer for it.
func (c *httpConn) SetWriteDeadline(t time.Time) error {
	c.until = t
	return nil
}

// Write gives each write at most httpMoveTimeout, so that a client that stops reading does not
// occupy a turn for all of httpWriteTimeout.
func (c *httpConn) Write(b []byte) (int, error) {
	if c.gathered != nil {
		return c.gathered.Write(b)
	}
	if !c.until.IsZero() && time.Until(c.until) <= 0 {
		return 0, os.ErrDeadlineExceeded
	}
	sent := c.writer.Do(b)
	if sent == len(b) {
		return sent, nil
	}
	deadline := time.Now().Add(httpMoveTimeout)
	if !c.until.IsZero() && c.until.Before(deadline) {
		deadline = c.until
	}
	if err := c.Conn.SetWriteDeadline(deadline); err != nil {
		return sent, err
	}
	n, err := c.Conn.Write(b[sent:])
	_ = c.Conn.SetWriteDeadline(time.Time{}) // fails only if the connection is closed
	return sent + n, err
}

func (c *httpConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() { close(c.closed) })
	return err
}
