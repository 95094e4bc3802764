package mux

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/arionkv/arion/internal/resolver"
)

// A Target is what a connection has really dialled. Dialling a node again may lead elsewhere, because a node can have
// both an IP address and a name, and a name can have several addresses. A connection's RemoteAddr is no substitute,
// since it may be that of a tunnel.
type Target struct {
	node   string // the address by which the pool knows the server
	addr   string // passed to the dialer, and the source of the TLS server name
	choice resolver.Choice
}

// Unconfirmed reports whether the IP address came from the cache, without confirmation by the name service.
func (t Target) Unconfirmed() bool { return t.choice.Unconfirmed }

// AwaitConfirmation reports whether the IP address is confirmed. If it is not yet, it first waits for a lookup.
func (t Target) AwaitConfirmation(ctx context.Context) bool {
	return !t.Unconfirmed() || t.choice.Confirm(ctx)
}

// IsFallback reports whether the server's host name was dialled in place of its IP address.
func (t Target) IsFallback() bool { return t.addr != t.node }

// sameEndpoint reports whether both targets are known to be the same socket address. That is never known of a host
// name that a custom dialer has resolved.
func (t Target) sameEndpoint(other Target) bool {
	numeric, _ := netip.ParseAddrPort(t.addr)
	known := t.choice.IP().IsValid() || numeric.IsValid() || strings.HasPrefix(t.addr, Local)
	return known && t.addr == other.addr && t.choice.IP() == other.choice.IP()
}

// Dial opens a connection with the pool's dialer and TLS settings, without calling Options.Greet or Options.Admit.
// The caller owns it; closing the pool does not close it.
func (p *Pool) Dial(ctx context.Context, addr string) (net.Conn, Target, error) {
	if n, known := p.nodes.Load(addr); known {
		return n.(*Node).dial(ctx)
	}
	return p.dialTarget(ctx, Target{node: addr, addr: addr})
}

// ErrNoAnswer marks an error of Verify after which the server's cluster is unknown, although the server has accepted
// the connection.
var ErrNoAnswer = errors.New("the server did not report its cluster")

// ErrUnjoined is the error of Verify for an admitted server that has not joined a cluster yet.
var ErrUnjoined = errors.New("the server has not joined a cluster")

// Verify returns nil if the server at a target that Dial has returned is admitted. It asks over a connection of the
// pool, because other protocols cannot query the cluster id. If the server has been replaced since Dial, Verify judges
// the new server, but the dialled connection is then broken anyway.
func (p *Pool) Verify(ctx context.Context, t Target) error {
	n := p.Node(t.node)
	// Behind a proxy, even the same endpoint may lead to another server, so a pinned pool always connects again.
	if c := n.lanes[0].Load(); c != nil && !p.opts.VerifyAnew {
		dialled := c.dialled.Load()
		if dialled != nil && dialled.sameEndpoint(t) && c.ping(ctx) == nil {
			return c.checkJoined()
		}
	}
	c, pooled := n.connectTo(t)
	if c == nil {
		return ErrClosed
	}
	err := c.ping(ctx)
	if !pooled {
		c.fail(errIdle, 0)
	}
	switch {
	case err == nil:
		return c.checkJoined()
	case errors.Is(err, ErrOtherCluster):
		n.mu.Lock()
		n.noteForeignLocked(c, err)
		n.mu.Unlock()
	case c.dialled.Load() != nil:
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return err
}

// connectTo starts a connection to t, or returns nil if the pool is closed. The connection takes the node's first lane
// if that is free. Otherwise it is not pooled, does not affect the node, and must be closed by the caller.
func (n *Node) connectTo(t Target) (c *Conn, pooled bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	owner := n
	if old := n.lanes[0].Load(); old != nil && !old.dead.Load() {
		owner = newNode(n.pool, n.addr)
	}
	c = newConn(owner, 0)
	c.target = &t
	if !n.pool.launch(c) {
		return nil, false
	}
	owner.lanes[0].Store(c)
	return c, owner == n
}

// confirmLater is called when a server at an unconfirmed target has been rejected. If the name service confirms the
// address after all, the server is judged again. Otherwise a client could never choose its cluster while
// the name service is slow, since no dial waits for a slow lookup.
func (p *Pool) confirmLater(t Target) {
	n := p.Node(t.node)
	if n.confirming.Swap(true) {
		return
	}
	p.wg.Go(func() {
		defer n.confirming.Store(false)
		confirmed := t.choice.Confirm(p.ctx)
		if confirmed {
			_ = p.Verify(p.ctx, t) // Options.Admit gets the result
		}
	})
}
