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

// Meta servers list a server that advertises a host name by the IP address that the name has on their own machine. The
// client may not be able to use that address: it may be a loopback address, or belong to another network. The pool then
// dials the name instead.

// loopbackCheckTimeout bounds the lookup that tells whether a loopback address is valid on this machine.
const loopbackCheckTimeout = 250 * time.Millisecond

var errRenamed = errors.New("the address now belongs to another server")

// SetName records the "host:port" that the server at the IP address addr advertises.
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
		if dialled := c.dialled.Load(); c.node == n && dialled != nil && *dialled == former {
			c.fail(errRenamed, 0)
		}
	}
}

// dial opens a connection to the node, and returns the address that it has used.
func (n *Node) dial(ctx context.Context) (net.Conn, string, error) {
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
	case misnamed: // on this machine, the name belongs to a server of another cluster
	default:
		return n.dialBoth(ctx, name, foreign)
	}
	nc, err := n.pool.dialAddress(ctx, addr)
	return nc, addr, err
}

// isRemote reports whether the node is listed at a loopback address although its name leads elsewhere from here. That
// address must not be tried, because this machine may run another server of the cluster on the same port.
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

// dialBoth tries the IP address and the name. Once the IP address has worked, the name is no longer tried, so that the
// failure of a server is noticed without waiting for DNS.
func (n *Node) dialBoth(ctx context.Context, name string, nameFirst bool) (net.Conn, string, error) {
	ctx, cancel := context.WithTimeout(ctx, n.pool.opts.DialTimeout)
	defer cancel()
	addrs := []string{n.addr, name}
	if nameFirst {
		addrs = []string{name, n.addr}
	}
	var addrErr, nameErr error
	nc, used, err := resolver.Race(ctx, addrs, 0, func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := n.pool.dialAddress(ctx, addr)
		if addr == name {
			nameErr = err
		} else {
			addrErr = err
		}
		return nc, err
	})
	if err != nil { // callers classify the error of the IP address, so only that one is wrapped
		return nil, "", fmt.Errorf("%w (also tried %s: %s)", addrErr, name, nameErr.Error())
	}
	n.mu.Lock()
	n.reachable = used == n.addr && n.name == name
	n.mu.Unlock()
	return nc, used, nil
}
