package rpc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/internal/obs"
)

// Errors of calls that got no answer. Frame errors are *code.Error.
var (
	// ErrUnreachable: there is no connection, and the call was not sent.
	ErrUnreachable = errors.New("server unreachable")
	// ErrConnectionLost: the call was sent, and whether it was served is unknown.
	ErrConnectionLost = errors.New("connection lost")
	// ErrPoolClosed: the pool is closed.
	ErrPoolClosed = errors.New("connection pool closed")
)

const (
	// callTimeout bounds calls whose context has no deadline.
	callTimeout = 10 * time.Second
	// defaultMaxCalls bounds the unanswered calls of a connection. It is below the default of
	// rpc.max_in_flight, so that the other server goes on reading, and answers pings.
	defaultMaxCalls = 1000
)

// peerOptions configures connections between servers. Breaker pauses are short, so that a restarted
// node is used again within a second. Ping timeouts are longer than a client's, because cutting off
// a busy server leaves the outcome of its calls unknown. A dead connection is still replaced within
// five seconds, and an unused one before a call is lost on it.
var peerOptions = mux.Options{
	Lanes:       int(classes) * lanesPerClass,
	DialTimeout: 2 * time.Second,
	PingAfter:   500 * time.Millisecond, PingTimeout: 3 * time.Second,
	IdlePing: 3 * time.Second, IdleTimeout: 10 * time.Minute,
	BreakerFailures: 2, BreakerPause: 50 * time.Millisecond, BreakerPauseMax: time.Second,
	FailFast: true,
}

// PoolOptions of a Pool. Zero values mean the defaults above.
type PoolOptions struct {
	Log        *logrus.Entry
	Registerer prometheus.Registerer
	maxCalls   int // per connection

	TLS *tls.Config // nil: plain
	// Dial replaces the TCP dialer, for tests.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Cluster, if set, returns the id of this server's cluster, or 0. Servers of other clusters count as unreachable.
	Cluster func() int64
	// RequireID also makes a server count as unreachable if its cluster id or this server's is unknown. A new replica
	// server reports none until a meta server has answered it, which may be one of another cluster.
	RequireID bool
}

// Pool calls other servers over multiplexed connections; Call uses one per address. Safe for
// concurrent use. Its memory grows with the number of addresses ever called,
// which is the number of nodes.
type Pool struct {
	opts     PoolOptions
	metrics  *poolMetrics
	throttle *obs.Throttle
	wheel    *wheel.Wheel
	conns    *mux.Pool
	closing  sync.Once
}

// NewPool makes a pool. Close it.
func NewPool(o PoolOptions) *Pool {
	o.Log, o.maxCalls = cmp.Or(o.Log, obs.Discard()), cmp.Or(o.maxCalls, defaultMaxCalls)
	p := &Pool{opts: o, metrics: newPoolMetrics(o.Registerer), throttle: obs.NewThrottle(10 * time.Second), wheel: wheel.New()}
	m := peerOptions
	m.MaxPending, m.TLS, m.Dial = o.maxCalls, o.TLS, o.Dial
	if o.Cluster != nil {
		m.Admit = p.admit
	}
	m.OnConnect = p.connected
	m.OnDisconnect = func(string, error) { p.metrics.connections.Dec() }
	p.conns = mux.NewPool(m, p.wheel)
	return p
}

func (p *Pool) admit(_ string, server *arion.MetasResponse, _ bool) error {
	own := p.opts.Cluster()
	unknown := own == 0 || server.ClusterID == 0
	if (unknown && p.opts.RequireID) || (!unknown && server.ClusterID != own) {
		return mux.ErrOtherCluster
	}
	return nil
}

func (p *Pool) connected(addr string, _ time.Duration, err error) {
	if err == nil {
		p.metrics.connections.Inc()
		return
	}
	log := p.opts.Log.WithError(err).WithField("peer", addr)
	p.throttle.Log(log, logrus.WarnLevel, "dial "+addr, "cannot connect to a server")
}

// Nearest is mux.Nearest for addresses. The leader may be empty.
func (p *Pool) Nearest(leader string, followers []string) string {
	nodes := make([]*mux.Node, 0, 8)
	for _, address := range followers {
		nodes = append(nodes, p.conns.Node(address))
	}
	if leader != "" {
		nodes = append(nodes, p.conns.Node(leader))
	}
	if n := mux.Nearest(nil, nodes); n != nil {
		return n.Addr()
	}
	return leader
}

// Close ends all calls with ErrPoolClosed, closes the connections and waits for
// their goroutines. It may be called more than once.
func (p *Pool) Close() {
	p.closing.Do(func() {
		p.conns.Close()
		p.wheel.Close()
	})
}

// Call sends arg to a server and decodes the answer into result, which must be a new value and then
// owns its bytes. It never retries. The error tells whether the server may have acted:
//
//   - ErrUnreachable: the call was not sent.
//   - *code.Error: the server's refusal, or ERR_BUSY if too many calls to it are waiting.
//   - ErrConnectionLost, ErrPoolClosed or ctx's error alone: the outcome is unknown.
//   - A decoding error: the server has answered.
func (p *Pool) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	return p.CallPartition(ctx, addr, frame.Header{Name: name}, arg, result)
}

// CallPartition is Call for what concerns a partition of a table, which the header names
// beside the RPC.
func (p *Pool) CallPartition(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	name, start := h.Name, time.Now()
	err := p.call(ctx, addr, h, arg, result)
	p.metrics.observe(name, err, time.Since(start))
	if _, isCode := err.(*code.Error); isCode || err == nil {
		return err
	}
	return fmt.Errorf("call %s at %s: %w", name, addr, err)
}

func (p *Pool) call(ctx context.Context, addr string, h frame.Header, arg, result frame.Message) error {
	h.TimeoutMS = timeoutMS(ctx)
	request := frame.AppendRequest(nil, &h, arg)
	r, err := p.conns.Call(ctx, addr, request)
	if err != nil {
		return p.unanswered(ctx, addr, err)
	}
	if err := frameError(string(r.Error)); err != nil {
		return err
	}
	if err := frame.Decode(r.Body, result); err != nil {
		return fmt.Errorf("decode the reply: %w", err)
	}
	return nil
}

func timeoutMS(ctx context.Context) int32 {
	deadline, _ := ctx.Deadline() // CallPartition has set one
	ms := time.Until(deadline).Milliseconds()
	return int32(min(max(ms, 1), math.MaxInt32))
}

// unanswered translates an error of package mux to those documented at Call, preserving whether the
// request may have been sent.
func (p *Pool) unanswered(ctx context.Context, addr string, err error) error {
	switch {
	case errors.Is(err, mux.ErrClosed):
		return ErrPoolClosed
	case errors.Is(err, mux.ErrBusy):
		return code.Errorf(code.Busy, "%d calls to %s are already pending", p.opts.maxCalls, addr)
	case errors.Is(err, mux.ErrNotSent):
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return err
	}
	return fmt.Errorf("%w: %w", ErrConnectionLost, err)
}

func frameError(name string) error {
	c, known := code.Parse(name)
	switch {
	case known && c == code.OK:
		return nil
	case known:
		return &code.Error{Code: c}
	default:
		return &code.Error{Code: code.Unknown, Hint: name}
	}
}
