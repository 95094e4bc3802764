package client

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/limit"
	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
)

const (
	// routeGap is the least time between two routing queries for one table.
	routeGap = 10 * time.Millisecond

	idlePing    = 15 * time.Second
	idleTimeout = 5 * time.Minute
)

// Client talks to one cluster. It is safe for concurrent use; a program needs
// one per cluster.
type Client struct {
	clientExtension

	ids   *kv.IDSource
	cfg   config
	wheel *wheel.Wheel
	limit *limit.Limiter
	exec  *executor
	pool  *mux.Pool
	metas *route.Metas
	// mismatch is why the client has last refused a server, if it is pinned or its cluster was replaced. It is nil once
	// a server has been admitted.
	mismatch atomic.Pointer[route.MismatchError]
	// starting limits the asynchronous functions that have yet to make their first call.
	starting *limit.Limiter

	work      workCounter
	unhandled unhandledFailures
	feeds     context.Context // ends when Drain begins
	endFeeds  context.CancelFunc

	ctx    context.Context // of routing queries
	cancel context.CancelFunc
	wg     goroutines
	closed atomic.Bool
	// pegasus is set once a server has rejected Arion's scan RPC as unsupported. From then on, all
	// scanners of this client use the RPC of Apache Pegasus.
	pegasus atomic.Bool

	mu sync.Mutex
	// tables caches handles by name, so that their users share one routing cache. Entries are never
	// removed.
	tables map[string]*Table
}

// Open connects to the cluster whose meta servers listen at metas ("host:port").
// An element may also be a list with commas, as a onebox prints it after READY.
// It returns as soon as one of them has answered anything, and fails if none
// does before ctx ends or, without a deadline, within the meta time-out. From then on
// the client finds meta servers that replace these by itself. It stays with the cluster that it has
// reached, and sends nothing to a server of another cluster; see ErrOtherCluster.
func Open(ctx context.Context, metas []string, opts ...Option) (*Client, error) {
	cfg := defaults()
	for _, o := range opts {
		o(&cfg)
	}
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	metas = splitLists(metas)
	if err := checkAddresses(metas); err != nil {
		return nil, err
	}
	cfg.hooks.warnOfIgnored()
	c := newClient(cfg, metas)
	if err := c.join(ctx); err != nil {
		c.Close()
		return nil, timeouts.Expose(fmt.Errorf("open client: %w", err))
	}
	c.wg.Go(func() { c.metas.Follow(c.ctx) })
	return c, nil
}

// Local is the prefix that marks a meta server address as the path of a Unix socket.
const Local = mux.Local

// splitLists splits the elements that are lists of addresses. The path of a socket may contain commas.
func splitLists(metas []string) (addrs []string) {
	for _, list := range metas {
		if strings.HasPrefix(list, Local) {
			addrs = append(addrs, list)
			continue
		}
		for addr := range strings.SplitSeq(list, ",") {
			addrs = append(addrs, strings.TrimSpace(addr))
		}
	}
	return addrs
}

func checkAddresses(metas []string) error {
	if len(metas) == 0 {
		return fmt.Errorf("open client: %w: no meta servers given", ErrInvalidArgument)
	}
	for _, a := range metas {
		if _, _, err := net.SplitHostPort(a); err != nil && !strings.HasPrefix(a, Local) {
			return fmt.Errorf("open client: %w: meta server %q: %w", ErrInvalidArgument, a, err)
		}
	}
	return nil
}

func newClient(cfg config, metas []string) *Client {
	c := &Client{ids: kv.NewIDSource(), cfg: cfg, wheel: wheel.New(), limit: limit.New(int64(cfg.maxCalls), cfg.maxBytes),
		exec: newExecutor(cfg.workers), tables: map[string]*Table{}}
	c.starting = limit.New(int64(cfg.maxCalls), 1)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.feeds, c.endFeeds = context.WithCancel(context.Background())
	c.work.sealed = make(chan struct{})
	h := &c.cfg.hooks
	c.unhandled.hooks, c.unhandled.closed = h, &c.closed
	greet := c.cfg.login
	if cfg.prove == nil {
		greet = nil
	}
	c.pool = mux.NewPool(mux.Options{
		Lanes: cfg.connections, DialTimeout: cfg.timeouts.Dial, TLS: cfg.tls, Dial: cfg.dial, Greet: greet,
		Admit: c.admit, VerifyAnew: cfg.pinned,
		PingAfter: cfg.pingAfter, PingTimeout: cfg.pingTimeout, IdlePing: idlePing, IdleTimeout: idleTimeout,
		BreakerFailures: cfg.breakerFailures, BreakerPause: cfg.breakerMin, BreakerPauseMax: cfg.breakerMax,
		OnConnect: h.onConnect, OnDisconnect: h.onDisconnect, OnBreaker: h.onBreaker,
	}, c.wheel)
	c.metas = route.NewMetas(c.pool, metas)
	if cfg.pinned && cfg.knownCluster != cfg.pinnedCluster {
		c.metas.Resume(cfg.pinnedCluster, nil, true)
	} else {
		c.metas.Resume(cfg.knownCluster, cfg.knownMetas, cfg.pinned)
	}
	return c
}

// noMetaServerError matches ErrUnavailable, whose own text speaks of a partition.
type noMetaServerError struct{}

func (noMetaServerError) Error() string { return "no meta server can be reached" }
func (noMetaServerError) Unwrap() error { return ErrUnavailable }

// metaContext bounds ctx by the meta time-out if it has no deadline.
func (c *Client) metaContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return withDefaultTimeout(ctx, c.cfg.timeouts.Meta)
}

func withDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// Close fails every call that is still waiting with ErrClosed and ends all
// connections. It may be called more than once. Callbacks of the calls it fails
// may still run when it returns. Drain finishes the calls instead.
func (c *Client) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	inDrain := c.unhandled.drains.Add(1) > 1
	defer c.unhandled.drains.Add(-1)
	if !inDrain { // Drain flushes by itself
		defer c.unhandled.flush()
	}
	// 1. Every outstanding call holds an armed timer; waking them fails them all,
	//    wherever they stand. Calls that begin later fail by themselves.
	c.wheel.Close()
	// 2. Nobody waits for routing or connections any more.
	c.cancel()
	c.pool.Close()
	c.wg.Wait()
	// 3. The callbacks of what failed above are queued by now.
	c.exec.close()
	return nil
}

// Table names a table. It does no I/O: whether the table exists is learned by
// the first call.
func (c *Client) Table(name string) *Table {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.tables[name]; t != nil {
		return t
	}
	t := &Table{c: c, name: name, layout: new(query.Layout), route: route.NewTable(name, route.Options{
		Metas: c.metas, Pool: c.pool, Timeout: c.cfg.timeouts.Meta, Gap: routeGap,
		Context: c.ctx, WaitGroup: &c.wg, OnRefresh: c.cfg.hooks.onRoute,
	})}
	c.tables[name] = t
	return t
}

// InFlight gives the number of calls waiting for an answer and the bytes of
// their requests.
func (c *Client) InFlight() (calls, bytes int64) { return c.limit.InFlight() }

func (c toolClient) MetaCall(
	ctx context.Context, rpc string, arg, reply frame.Message, repeatable bool, outcome func() error,
) error {
	return c.adminCall(ctx, rpc, arg, func(ctx context.Context) error {
		return c.metas.Call(ctx, rpc, arg, reply, repeatable, outcome)
	})
}

// MetaServers asks the cluster where its meta servers are now, and returns the addresses of those
// that answer, for a program that keeps them for its next Open. It returns nil if no server tells,
// as those of Apache Pegasus do not.
func (c *Client) MetaServers(ctx context.Context) []string { return c.metas.Learn(ctx) }

func (c toolClient) KnownMetaServers() []string { return c.metas.Known() }

func (c toolClient) QueryRouting(ctx context.Context, table string) (*admin.QueryCfgResponse, error) {
	var routing *admin.QueryCfgResponse
	err := c.adminCall(ctx, frame.RPCQueryConfig, nil, func(ctx context.Context) (err error) {
		routing, err = c.metas.Query(ctx, table)
		return err
	})
	return routing, err
}

func (c toolClient) NodeCall(ctx context.Context, addr, rpc string, arg, reply frame.Message) error {
	return c.adminCall(ctx, rpc, arg, func(ctx context.Context) error { return c.callNode(ctx, addr, rpc, arg, reply) })
}

func (c *Client) callNode(ctx context.Context, addr, rpc string, arg, reply frame.Message) error {
	request := wire.AppendRequest(nil, rpc, arg)
	if rpc == frame.RPCQueryDiskInfo || rpc == frame.RPCCLICall {
		// Without the mark of this client, the reply names a doubled table by the id that Pegasus's tools know,
		// and a meta server does not believe the timeout of a command.
		frame.SetRoute(request, frame.Route{TimeoutMS: route.TimeoutMS(ctx)})
	}
	r, err := c.pool.Call(ctx, addr, request)
	if err != nil {
		return fmt.Errorf("%s on %s: %w", rpc, addr, route.Unanswered(err))
	}
	if !r.OK() {
		return fmt.Errorf("%s on %s: %w", rpc, addr, codeError(r.Error))
	}
	if s, ok := reply.(*base.String); ok {
		err = wire.DecodeText(r.Body, &s.V)
	} else {
		err = wire.Decode(r.Body, reply)
	}
	if err != nil {
		return fmt.Errorf("%s on %s: %w", rpc, addr, route.Unanswered(err))
	}
	return nil
}
