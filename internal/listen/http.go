package listen

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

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
}

// NewHTTP makes the front.
func NewHTTP(h http.Handler) *HTTP {
	return &HTTP{conns: NewHanded(), served: make(chan struct{}), server: &http.Server{
		Handler:           inTurn(h),
		ReadHeaderTimeout: httpHeaderTimeout,
		IdleTimeout:       httpIdleTimeout,
		WriteTimeout:      httpWriteTimeout,
		MaxHeaderBytes:    httpMaxHeader,
		ConnContext: func(ctx context.Context, nc net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, nc.(*httpConn).Conn)
		},
		ConnState: func(nc net.Conn, state http.ConnState) { nc.(*httpConn).turned(state) },
		// net/http reports every half-closed connection; nobody wants to know.
		ErrorLog: log.New(io.Discard, "", 0),
	}}
}

type connKey struct{}

// ConnOf returns the connection of a request, or nil if the request did not come through an HTTP
// front. Use it instead of r.TLS: TLS is terminated before net/http gets the connection.
func ConnOf(r *http.Request) net.Conn {
	nc, _ := r.Context().Value(connKey{}).(net.Conn)
	return nc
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
	case "GET ", "HEAD", "POST", "PUT ", "PATC", "DELE", "OPTI":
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
	return &httpConn{Peeked: Peeked{Conn: nc, First: first}, front: f, busy: true, since: time.Now(), closed: make(chan struct{})}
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

// SetWriteDeadline keeps the time at which net/http gives up.
func (c *httpConn) SetWriteDeadline(t time.Time) error {
	c.until = t
	return c.Conn.SetWriteDeadline(t)
}

// Write gives each write at most httpMoveTimeout, so that a client that stops reading does not
// occupy a turn for all of httpWriteTimeout.
func (c *httpConn) Write(b []byte) (int, error) {
	deadline := time.Now().Add(httpMoveTimeout)
	if !c.until.IsZero() && c.until.Before(deadline) {
		deadline = c.until
	}
	if err := c.Conn.SetWriteDeadline(deadline); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *httpConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() { close(c.closed) })
	return err
}
