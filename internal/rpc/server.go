package rpc

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/socket"
)

// Server serves framed calls. It is a listen.Front: the connections come from there.
type Server struct {
	opts     Options
	metrics  *metrics
	budget   *admission.Budget
	born     time.Time
	throttle *obs.Throttle
	spinners socket.Spinners

	beginOnce sync.Once
	routes    map[string]*route
	unknown   *route

	mu    sync.Mutex
	conns map[*conn]struct{}
}

// NewServer makes a server.
func NewServer(o Options) *Server {
	o = o.withDefaults()
	s := &Server{
		opts:     o,
		budget:   admission.NewBudget(o.MaxInFlightBytes),
		born:     time.Now(),
		throttle: obs.NewThrottle(10 * time.Second),
		conns:    map[*conn]struct{}{},
	}
	s.metrics = newMetrics(s, o.Registerer)
	return s
}

// NewPort returns the listener of a meta or replica server. It tries framed RPC first, then
// o.Fronts, and last HTTP if o.HTTP is set. Its log and metrics get the contained panics of the whole process.
func NewPort(o Options) *listen.Server {
	s := NewServer(o)
	panics.ReportTo(func(where string, p *panics.Panic) { s.panicked(where, p) })
	return s.listen()
}

func (s *Server) listen() *listen.Server {
	o := s.opts
	fronts := []listen.Front{s}
	if o.HTTP != nil { // before Redis's front, which would take GET and DELETE for its inline commands
		fronts = append(fronts, listen.NewHTTP(o.HTTP))
	}
	fronts = append(fronts, o.Fronts...)
	return listen.New(listen.Options{
		Fronts: fronts, TLS: o.TLS, RefusePlain: o.RefusePlain, PlainPort: o.AnonymousPort,
		MaxConns: o.MaxConns, Nodes: o.Nodes, Log: o.Log, Registerer: o.Registerer,
		// Servers whose certificates have all run out keep their cluster going until these are renewed.
		Lasting: func(nc net.Conn) bool { return o.Guard.Connected(nc).Node() },
	})
}

// Match implements listen.Front.
func (s *Server) Match(first []byte) bool { return frame.Detect(first) != frame.KindUnknown }

// Open implements listen.Front.
func (s *Server) Open(nc net.Conn, first []byte) listen.Session {
	s.beginOnce.Do(s.resolveRoutes) // by now the Mux is complete
	c := newConn(s, nc, first)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
	return c
}

// Close implements listen.Front. Connections end by themselves.
func (s *Server) Close(context.Context) error { return nil }

func (s *Server) snapshot() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// resolveRoutes builds the dispatch table when the first connection opens. The table is then read
// without a lock, and handlers added to the Mux later are not seen.
func (s *Server) resolveRoutes() {
	s.routes = map[string]*route{}
	for name, h := range s.opts.Mux.handlers {
		s.routes[name] = s.metrics.route(name, h)
	}
	for name, h := range s.opts.Mux.batched {
		s.routes[name] = s.metrics.route(name, nil)
		s.routes[name].batch = h
	}
	s.routes[frame.RPCArionLogin] = s.metrics.route(frame.RPCArionLogin, login)
	if s.opts.Negotiate != nil {
		s.routes[frame.RPCNegotiation] = s.metrics.route(frame.RPCNegotiation, negotiate)
	}
	s.unknown = s.metrics.route(unknownName, nil)
}

func (s *Server) routeOf(name string) *route {
	if r, ok := s.routes[name]; ok {
		return r
	}
	return s.unknown
}

// now is the server's clock in nanoseconds. It never jumps, and reading it is
// cheaper than time.Now.
func (s *Server) now() int64 { return int64(time.Since(s.born)) }

func (s *Server) inFlight() int {
	total := 0
	for _, c := range s.snapshot() {
		c.mu.Lock()
		total += c.inFlight
		c.mu.Unlock()
	}
	return total
}

// panicked records a panic that was caught: a request must not end a process
// that serves others.
//
// failure is either the result of recover, passed from the deferred function while the stack still
// shows the panic, or a *panics.Panic.
func (s *Server) panicked(where string, failure any) {
	s.metrics.panics.Inc()
	p := panics.Of(failure)
	log := s.opts.Log.WithFields(logrus.Fields{"rpc": where, "panic": fmt.Sprint(p.Value), "stack": string(p.Stack)})
	s.throttle.Log(log, logrus.ErrorLevel, "panic "+where, "panic while serving a request")
}
