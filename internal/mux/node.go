package mux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/internal/retry"
)

// Node is one server, by address: its connections and a circuit breaker.
//
// The breaker is closed while things go well. Enough failures in a row open it:
// requests then fail at once for a while, which doubles with each round. After
// that one connection is tried in the background, and only its first reply
// closes the breaker again.
type Node struct {
	pool  *Pool
	addr  string
	lanes []atomic.Pointer[Conn]

	distance   distance
	confirming atomic.Bool // see Pool.confirmLater

	mu        sync.Mutex
	failures  int
	rounds    int // times the breaker opened since it last closed
	openUntil wheel.Time
	probe     *Conn
	foreign   error // ErrOpen with its cause, if the last connection has ended with ErrOtherCluster
	rejection error // the same, if its login was rejected

	// See fallback.go.
	name      string // the advertised address, if it differs from addr
	reachable bool   // a connection to addr has been made since name was set
	misnamed  bool   // the last connection was made to name, and has ended with ErrOtherCluster
}

func newNode(p *Pool, addr string) *Node {
	return &Node{pool: p, addr: addr, lanes: make([]atomic.Pointer[Conn], p.opts.Lanes)}
}

// Addr is the server's address, "host:port".
func (n *Node) Addr() string { return n.addr }

// Conn returns the connection of the lane that hint selects, so equal hints share a connection. It
// does not wait for the dial. The error is ErrOpen while the breaker is open, or ErrClosed.
func (n *Node) Conn(hint uint64) (*Conn, error) {
	return n.conn(hint, failAtOnce)
}

// ConnOrProbe is Conn for a request that no other server can answer. An open breaker yields its probe connection, which
// is started at once if there is none. The request thus fails only if the server cannot be reached now.
func (n *Node) ConnOrProbe(hint uint64) (*Conn, error) {
	return n.conn(hint, probeAtOnce)
}

// whenOpen says what a request does about an open breaker.
type whenOpen uint8

const (
	failAtOnce  whenOpen = iota
	joinProbe            // it uses the probe connection if the pause is over
	probeAtOnce          // it ends the pause, and uses the probe connection
)

func (n *Node) conn(hint uint64, policy whenOpen) (*Conn, error) {
	lane := int(hint % uint64(len(n.lanes)))
	if c := n.lanes[lane].Load(); c != nil && !c.dead.Load() {
		return c, nil
	}
	return n.connect(lane, policy)
}

// connect is the slow path of conn. It looks at the lane again under n.mu, so that concurrent
// callers share one dial. Probes start only here, so a server that nobody asks for is not
// probed.
func (n *Node) connect(lane int, policy whenOpen) (*Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if c := n.lanes[lane].Load(); c != nil && !c.dead.Load() {
		return c, nil
	}
	if n.pool.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if n.failures >= n.pool.opts.BreakerFailures {
		if policy == probeAtOnce {
			n.openUntil = 0
		}
		n.probeLocked()
		if policy != failAtOnce && n.probe != nil {
			return n.probe, nil
		}
		return nil, cmp.Or(n.foreign, n.rejection, ErrOpen)
	}
	c := newConn(n, lane)
	if !n.pool.launch(c) {
		return nil, ErrClosed
	}
	n.lanes[lane].Store(c)
	return c, nil
}

// probeLocked tries one connection when the breaker has been open long enough.
func (n *Node) probeLocked() {
	if n.probe != nil || n.pool.wheel.Now() < n.openUntil {
		return
	}
	c := newConn(n, 0)
	now := n.pool.wheel.Now()
	c.mu.Lock()
	c.pingLocked(now)
	c.mu.Unlock()
	if n.pool.launch(c) {
		n.probe = c
	}
}

// proven is called for the first reply on a connection, and closes the breaker. A successful probe
// becomes the connection of its lane if that has none.
func (n *Node) proven(c *Conn) {
	n.mu.Lock()
	wasOpen := n.failures >= n.pool.opts.BreakerFailures
	n.failures, n.rounds = 0, 0
	if n.probe == c {
		n.probe = nil
		if old := n.lanes[c.lane].Load(); old == nil || old.dead.Load() {
			n.lanes[c.lane].Store(c)
		}
	}
	n.mu.Unlock()
	if wasOpen {
		n.pool.opts.onBreaker(n.addr, false)
	}
}

// ended removes a closed connection and adds weight to the failure count. A new pause starts only
// when the threshold is first reached or a probe fails, so the other lanes of a dead server do not
// prolong it.
func (n *Node) ended(c *Conn, err error, weight int) {
	n.mu.Lock()
	n.noteForeignLocked(c, err)
	n.rejection = nil
	if code.Of(err) == code.Unauthenticated { // until the next probe, which may have a renewed token
		n.rejection = fmt.Errorf("%w: %w", ErrOpen, err)
	}
	n.lanes[c.lane].CompareAndSwap(c, nil)
	probed := n.probe == c
	if probed {
		n.probe = nil
	}
	threshold := n.pool.opts.BreakerFailures
	wasOpen := n.failures >= threshold
	n.failures = min(n.failures+weight, threshold)
	opens := n.failures >= threshold && (!wasOpen || probed)
	if opens {
		pause := min(n.pool.opts.BreakerPause<<min(n.rounds, 10), n.pool.opts.BreakerPauseMax)
		// Part of the pause is random: all who know a server lose it together.
		n.openUntil = n.pool.wheel.Now() + wheel.Time(retry.Jitter(pause))
		n.rounds++
	}
	n.mu.Unlock()
	n.Avoid()
	n.pool.drop(c)
	if opens && !wasOpen {
		n.pool.opts.onBreaker(n.addr, true)
	}
}

// noteForeignLocked records whether a connection that has ended with err led to another cluster, and by which address.
func (n *Node) noteForeignLocked(c *Conn, err error) {
	n.foreign, n.misnamed = nil, false
	if errors.Is(err, ErrOtherCluster) {
		n.foreign = fmt.Errorf("%w: %w", ErrOpen, err)
		dialled := c.dialled.Load()
		n.misnamed = dialled != nil && dialled.addr == n.name
	}
}

// WaitConn is Conn for callers that can wait: it sits out an open breaker, unless
// the pool is to fail fast or the server has rejected the login.
func (n *Node) WaitConn(ctx context.Context) (*Conn, error) {
	for {
		c, err := n.conn(0, joinProbe)
		if !errors.Is(err, ErrOpen) || n.pool.opts.FailFast || code.Of(err) == code.Unauthenticated {
			return c, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(20 * time.Millisecond):
		}
	}
}
