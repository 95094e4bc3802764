package mux

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/resolver"
)

// If a server advertises a host name, the meta servers list it under the IP address to which the name
// resolves on their own machines. The client may be unable to use that address, for example if it is a
// loopback address or belongs to another network. In that case the pool dials the host name instead.

// loopbackCheckTimeout is the timeout for the DNS lookup in Node.isRemote. That lookup checks whether a server
// for which the client was given a loopback address really runs on this machine.
const loopbackCheckTimeout = 250 * time.Millisecond

var errRenamed = errors.New("the address now belongs to another server")

// SetName records the advertised name, in the form "host:port", of the server whose IP address and port are
// addr.
func (p *Pool) SetName(addr, name string) {
	n := p.Node(addr)
	n.mu.Lock()
	former := n.name
	if former != name {
		n.name = name
		n.reachable, n.misnamed = false, false
	}
	n.mu.Unlock()
	if former == name || former == "" {
		return
	}
	for _, c := range p.connections() {
		if dialled := c.dialled.Load(); c.node == n && dialled != nil && dialled.addr == former {
			c.fail(errRenamed, 0)
		}
	}
}

// dial opens a connection to the node, and returns what it has dialled.
func (n *Node) dial(ctx context.Context) (net.Conn, Target, error) {
	n.mu.Lock()
	name := n.name
	foreign, misnamed := n.foreign != nil, n.misnamed
	direct := name == "" || (n.reachable && !foreign)
	n.mu.Unlock()
	addr := n.addr
	switch {
	case direct:
	case n.isRemote(ctx, name):
		addr = name
	case misnamed: // on this machine, the name resolves to a server of another cluster
	default:
		return n.dialBoth(ctx, name, foreign)
	}
	return n.pool.dialTarget(ctx, Target{node: n.addr, addr: addr})
}

// isRemote reports whether the node appears to run on another machine even though its address is a loopback
// address. That is the case if this machine resolves the node's host name to a different address. The loopback
// address must then not be dialled, because another server of the cluster may be listening on the same port on
// this machine.
func (n *Node) isRemote(ctx context.Context, name string) bool {
	listed, _ := netip.ParseAddrPort(n.addr)
	host, _, _ := net.SplitHostPort(name)
	if !listed.Addr().IsLoopback() || host == "localhost" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, loopbackCheckTimeout)
	defer cancel()
	ips := n.pool.dialer.names.Prompt(ctx, "ip", host).IPs
	return len(ips) > 0 && !slices.Contains(ips, listed.Addr())
}

// dialBoth races connections to the IP address and to the host name. Once the IP address has worked, later
// dials skip the name, so that a server failure is detected without waiting for DNS.
func (n *Node) dialBoth(ctx context.Context, name string, nameFirst bool) (net.Conn, Target, error) {
	ctx, cancel := context.WithTimeout(ctx, n.pool.opts.DialTimeout)
	defer cancel()
	byAddr, byName := &Target{node: n.addr, addr: n.addr}, &Target{node: n.addr, addr: name}
	targets := []*Target{byAddr, byName}
	if nameFirst {
		slices.Reverse(targets)
	}
	var addrErr, nameErr error
	nc, used, err := resolver.Race(ctx, targets, 0, func(ctx context.Context, t *Target) (nc net.Conn, err error) {
		nc, *t, err = n.pool.dialTarget(ctx, *t)
		if t == byName {
			nameErr = err
		} else {
			addrErr = err
		}
		return nc, err
	})
	if err != nil { // wrap only the IP address's error, which callers classify
		return nil, Target{}, fmt.Errorf("%w (also tried %s: %s)", addrErr, name, nameErr.Error())
	}
	n.mu.Lock()
	n.reachable = used == byAddr && n.name == name
	n.mu.Unlock()
	return nc, *used, nil
}
