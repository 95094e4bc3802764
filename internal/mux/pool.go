package mux

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/internal/resolver"
	"github.com/arionkv/arion/internal/socket"
)

// Local is the prefix of an address that names a Unix socket. Such connections never use TLS.
const Local = "unix:"

// Options of a Pool; every field must be set except the hooks, TLS, Dial, Greet, Admit, MaxPending
// and FailFast.
type Options struct {
	Lanes       int           // connections per server
	MaxPending  int           // requests of a connection that wait for a reply; 0 = any number
	FailFast    bool          // Call does not wait for a server that is being avoided
	DialTimeout time.Duration // includes the TLS handshake
	TLS         *tls.Config   // nil = plain TCP
	Dial        func(ctx context.Context, network, addr string) (net.Conn, error)
	// Greet, if set, has each new connection to itself before any request is sent, for example to
	// log in. If it fails, the queued requests fail as not sent.
	Greet func(context.Context, net.Conn) error
	// Admit, if set, judges each new connection by what the server says of its cluster; see identify.go. ClusterID is
	// 0 if the server does not tell. After an error, which must match ErrOtherCluster, the queued requests fail as
	// not sent. It must not block. unconfirmed is the result of Target.Unconfirmed.
	Admit func(addr string, server *arion.MetasResponse, unconfirmed bool) error
	// VerifyAnew keeps Verify from relying on an open connection.
	VerifyAnew bool

	PingAfter   time.Duration // silence under load before asking
	PingTimeout time.Duration // silence after asking before giving up
	IdlePing    time.Duration // silence of an unused connection before asking
	IdleTimeout time.Duration // an unused connection is closed

	// BreakerFailures is the number of consecutive connection failures that open a server's circuit
	// breaker; an unanswered ping opens it at once. It stays open for about BreakerPause, doubling
	// with each failed probe up to BreakerPauseMax.
	BreakerFailures int
	BreakerPause    time.Duration
	BreakerPauseMax time.Duration

	// These hooks may be called concurrently and must not block. OnConnect reports every attempt to
	// connect, and OnDisconnect follows once for each that succeeded.
	OnConnect    func(addr string, took time.Duration, err error)
	OnDisconnect func(addr string, err error)
	OnBreaker    func(addr string, open bool)
}

func (o *Options) onConnect(addr string, took time.Duration, err error) {
	if o.OnConnect != nil {
		o.OnConnect(addr, took, err)
	}
}

func (o *Options) onDisconnect(addr string, err error) {
	if o.OnDisconnect != nil {
		o.OnDisconnect(addr, err)
	}
}

func (o *Options) onBreaker(addr string, open bool) {
	if o.OnBreaker != nil {
		o.OnBreaker(addr, open)
	}
}

// Pool holds a client's connections, grouped into one Node per server address. It is safe for
// concurrent use.
type Pool struct {
	opts  Options
	wheel *wheel.Wheel
	ping  []byte
	nodes sync.Map // address -> *Node

	spinners socket.Spinners

	dialer dialer
	ctx    context.Context // of dialling
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	closed bool
	conns  map[*Conn]struct{}
}

// NewPool makes an empty pool. The caller owns w, and must close the pool before the wheel.
func NewPool(o Options, w *wheel.Wheel) *Pool {
	p := &Pool{opts: o, wheel: w, ping: frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionPing}, &base.Blob{}), conns: map[*Conn]struct{}{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Node returns the Node for addr, creating it on first use.
func (p *Pool) Node(addr string) *Node {
	if n, ok := p.nodes.Load(addr); ok {
		return n.(*Node)
	}
	n, _ := p.nodes.LoadOrStore(addr, newNode(p, addr))
	return n.(*Node)
}

// Now returns the time of the pool's wheel.
func (p *Pool) Now() wheel.Time { return p.wheel.Now() }

// Call sends frame to addr and waits for the reply.
func (p *Pool) Call(ctx context.Context, addr string, frame []byte) (Reply, error) {
	c, err := p.Node(addr).WaitConn(ctx)
	if err != nil {
		return Reply{}, err
	}
	return c.Call(ctx, frame)
}

// launch starts c unless the pool is closed.
func (p *Pool) launch(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.conns[c] = struct{}{}
	p.wg.Go(c.run)
	return true
}

func (p *Pool) drop(c *Conn) {
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

func (p *Pool) connections() []*Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.conns))
}

// Close ends every connection and waits for their goroutines. Waiting requests
// are told ErrClosed.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	for _, c := range p.connections() {
		c.fail(ErrClosed, 0)
	}
	p.cancel() // only now, or requests that wait for a dial would get its error instead
	p.wg.Wait()
}

// greetTimeout is the least time allowed for Options.Greet. A login may have to queue behind the
// password checks of other clients.
const greetTimeout = 10 * time.Second

// dial connects and greets on behalf of a Conn. Many requests may wait for it, so it runs under
// the pool's context and not that of any caller.
func (p *Pool) dial(c *Conn) (net.Conn, error) {
	nc, target, err := c.dial(p.ctx)
	if err != nil {
		return nil, err
	}
	c.dialled.Store(&target)
	if p.opts.Greet == nil {
		return nc, nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, max(p.opts.DialTimeout, greetTimeout))
	defer cancel()
	defer context.AfterFunc(p.ctx, func() { nc.Close() })() // Close does not wait for a silent server
	if err := p.opts.Greet(ctx, nc); err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

func (c *Conn) dial(ctx context.Context) (net.Conn, Target, error) {
	if c.target != nil {
		return c.node.pool.dialTarget(ctx, *c.target)
	}
	return c.node.dial(ctx)
}

// dialTarget connects to t. It returns t together with the IP address that was chosen for a host name.
func (p *Pool) dialTarget(ctx context.Context, t Target) (net.Conn, Target, error) {
	ctx, cancel := context.WithTimeout(ctx, p.opts.DialTimeout)
	defer cancel()
	ctx = resolver.WithChoice(context.WithValue(ctx, dialerKey{}, &p.dialer), &t.choice)
	dial := p.opts.Dial
	if dial == nil {
		dial = DefaultDial
	}
	if path, local := strings.CutPrefix(t.addr, Local); local {
		nc, err := dial(ctx, "unix", path)
		return nc, t, err
	}
	nc, err := dial(ctx, "tcp", t.addr)
	if err == nil && p.opts.TLS != nil {
		nc, err = handshake(ctx, nc, t.addr, p.opts.TLS)
	}
	return nc, t, err
}

// handshake starts TLS on nc and closes nc on failure. The server name defaults to the host in
// addr.
func handshake(ctx context.Context, nc net.Conn, addr string, cfg *tls.Config) (net.Conn, error) {
	if cfg.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = addr
		}
		cfg = cfg.Clone()
		cfg.ServerName = host
	}
	tc := tls.Client(nc, cfg)
	if err := tc.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, err
	}
	return tc, nil
}

// Connect returns a connection on which addr has just answered a ping. It lets a caller find out
// that a server is unreachable before sending a request that cannot be repeated.
func (p *Pool) Connect(ctx context.Context, addr string) (*Conn, error) {
	c, err := p.Node(addr).WaitConn(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.ping(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// ping waits for the server to answer. On a new connection, that also means that the server has been admitted.
func (c *Conn) ping(ctx context.Context) error {
	_, err := c.Call(ctx, c.node.pool.ping)
	return err
}
