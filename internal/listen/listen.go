// Package listen accepts the connections of a port that speaks several protocols. It
// bounds how many there are, ends TLS, looks at the first bytes of each connection and
// hands it to the front whose protocol they begin.
//
//	Accept ─► room for one more? ─► first bytes ─┬─ TLS hello: handshake, first bytes again
//	                                             └─► Front.Open ─► Session.Run
//
// A further protocol is a further Front; nothing here changes.
package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/retry"
)

// FirstBytes is how many bytes of a connection tell its protocol. Fronts get one more where these are ambiguous.
const FirstBytes = 4

// Front speaks one protocol, or some that are told apart later.
type Front interface {
	// Match reports whether connections of the front begin with these FirstBytes bytes.
	Match(first []byte) bool
	// Open takes over a connection and must not block. first has already been read from nc; Peeked
	// puts it back. nc is a *tls.Conn if the client began with TLS. The session has to close it.
	Open(nc net.Conn, first []byte) Session
	// Close is called once the server accepts no more and all sessions were told to
	// stop. It ends what the front runs beside them, and gives up when ctx ends.
	Close(ctx context.Context) error
}

// Session is a connection in the hands of its front.
//
// Resting, Stop and Abort are called from other goroutines, possibly before Run or more than once.
// Resting is called with the server's mutex held and must not block.
type Session interface {
	// Run serves the connection and returns when it is closed.
	Run()
	// Resting returns how long the connection has been idle, or 0 while it is in use. Idle
	// connections may be closed to admit new ones.
	Resting() time.Duration
	// Stop reads no more requests. The session ends when those it has are answered.
	Stop()
	// Abort closes the connection at once. It is called from the accept loop and must not wait for
	// the peer; see socket.Raw.
	Abort(Reason)
}

// Reason is why a connection was closed or refused from here; it is a metric label.
type Reason string

const (
	// Shutdown: the server closes.
	Shutdown Reason = "shutdown"
	// MadeRoom: the connection was idle and was closed to admit a new one.
	MadeRoom Reason = "resting"

	tooMany         Reason = "too_many"    // no room, and no idle connection to close
	unknownProtocol Reason = "magic"       // first bytes of no protocol spoken here
	noTLS           Reason = "tls"         // a TLS hello on a plain port, or a handshake that failed
	plain           Reason = "plain"       // no TLS, where it is required
	timedOut        Reason = "timeout"     // the first bytes did not arrive in time
	expired         Reason = "certificate" // the client's has ended
	gone            Reason = "peer"        // closed before it said anything
)

// Options of a Server.
type Options struct {
	Fronts      []Front               // the first that matches serves
	TLS         *tls.Config           // nil: no connection may begin with TLS
	RefusePlain bool                  // TCP connections must begin with TLS
	PlainPort   int                   // a local port that is exempt from that, and has the first front only; 0: none
	Lasting     func(net.Conn) bool   // connections that may outlive their certificate; nil: none
	MaxConns    int                   // required; a quarter of the descriptors is kept for files whatever it is
	Nodes       *admission.Nodes      // some connections are kept for them; may be nil
	Log         *logrus.Entry         // nil discards
	Registerer  prometheus.Registerer // nil keeps metrics unregistered
}

// Server accepts connections for its fronts. Each connection has one goroutine, which identifies
// the protocol and then runs the session. It counts against the limit until Session.Run returns.
//
// Server.mu is taken before the mutex of a connection or a session.
type Server struct {
	opts     Options
	limit    *admission.ConnLimit
	throttle *obs.Throttle
	open     prometheus.Gauge
	refused  *prometheus.CounterVec

	wg sync.WaitGroup // connections

	mu        sync.Mutex
	closing   bool
	listeners map[net.Listener]struct{}
	conns     map[*conn]struct{}
}

// New makes a server. It does nothing until Serve.
func New(o Options) *Server {
	if o.Log == nil {
		o.Log = obs.Discard()
	}
	return &Server{
		opts: o, limit: admission.NewConnLimit(o.MaxConns, o.Nodes), throttle: obs.NewThrottle(10 * time.Second),
		open: obs.Gauge(o.Registerer, "arion_connections", "Open connections of all protocols."),
		refused: obs.Counters(o.Registerer, "arion_connections_refused_total",
			"Connections closed before their protocol was detected, by reason.", "reason"),
		listeners: map[net.Listener]struct{}{}, conns: map[*conn]struct{}{},
	}
}

// Serve accepts connections until Close, when it returns nil, or until the
// listener fails for good. It owns l. Several listeners may be served at once.
func (s *Server) Serve(l net.Listener) error {
	if !s.addListener(l) {
		return nil
	}
	defer s.dropListener(l)
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	for {
		nc, err := l.Accept()
		switch {
		case err == nil:
			backoff.Reset()
			s.start(nc)
		case s.isClosing():
			return nil
		case !transient(err):
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		default:
			s.throttle.Log(s.opts.Log.WithError(err), logrus.WarnLevel, "accept", "cannot accept connections")
			time.Sleep(backoff.Next())
		}
	}
}

// transient reports whether an error of Accept is worth a retry, such as running out of file
// descriptors.
func transient(err error) bool {
	for _, e := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED, syscall.EINTR} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// start serves a connection, or closes it if there are too many.
func (s *Server) start(nc net.Conn) {
	c := &conn{srv: s, nc: nc, session: &greeting{nc: nc, since: time.Now()}}
	if err := s.enter(c); err != nil {
		log := s.opts.Log.WithError(err).WithFields(logrus.Fields{"remote": nc.RemoteAddr(), "open": s.limit.Open()})
		s.throttle.Log(log, logrus.WarnLevel, err.Error(), "connection refused")
		s.refuse(nc, tooMany)
		return
	}
	s.open.Inc()
	if !s.launch(c) {
		s.refuse(nc, Shutdown)
		s.leave(c)
	}
}

// launch starts the goroutine of c, unless the server is closing. Checking and starting under one
// lock ensures that Close sees every connection that it has to wait for.
func (s *Server) launch(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closing {
		s.conns[c] = struct{}{}
		s.wg.Go(func() {
			defer s.leave(c)
			c.run()
		})
	}
	return !s.closing
}

func (s *Server) refuse(nc net.Conn, why Reason) {
	s.refused.WithLabelValues(string(why)).Inc()
	_ = nc.Close() // nothing can be done about a failure, and nothing is lost
}

// leave forgets a connection that is closed.
func (s *Server) leave(c *conn) {
	s.open.Dec()
	s.limit.Leave(c.nc)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// Close stops the server in four steps:
//
// 1. The listeners are closed.
// 2. Sessions stop reading requests, and the fronts are closed.
// 3. Requests in flight may finish and send their replies, until ctx ends.
// 4. The remaining connections are aborted.
//
// It returns ctx's error if it came to step 4, after which it waits at most another second, even if
// a handler never returns. It may be called more than once.
func (s *Server) Close(ctx context.Context) error {
	for _, c := range s.beginClose() {
		c.current().Stop()
	}
	var errs []error
	for _, f := range s.opts.Fronts {
		errs = append(errs, f.Close(ctx))
	}
	if s.waitConns(ctx.Done()) {
		return errors.Join(errs...)
	}
	for _, c := range s.snapshot() {
		c.current().Abort(Shutdown)
	}
	const grace = time.Second // for goroutines to notice their closed socket
	last, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	s.waitConns(last.Done())
	return ctx.Err()
}

func (s *Server) beginClose() []*conn {
	s.mu.Lock()
	s.closing = true
	for l := range s.listeners {
		_ = l.Close() // Serve ends either way
	}
	s.mu.Unlock()
	return s.snapshot()
}

func (s *Server) snapshot() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// waitConns reports whether all connections ended before stop.
func (s *Server) waitConns(stop <-chan struct{}) bool {
	done := make(chan struct{})
	go func() { s.wg.Wait(); close(done) }()
	select {
	case <-done:
		return true
	case <-stop:
		return false
	}
}

func (s *Server) addListener(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		_ = l.Close()
		return false
	}
	s.listeners[l] = struct{}{}
	return true
}

func (s *Server) dropListener(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.listeners, l)
	_ = l.Close()
}

func (s *Server) isClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}
