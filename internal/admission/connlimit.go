// Package admission keeps a port from taking more than the process has to give: a ConnLimit
// for connections and their file descriptors, a Budget for the memory that their peers
// make it hold, an Intake for messages on their way.
package admission

import (
	"errors"
	"net"
	"net/netip"
	"sync"
)

// Reasons to refuse a connection.
var (
	ErrAddress = errors.New("too many connections from one address")
	ErrFull    = errors.New("too many connections")
	ErrFiles   = errors.New("too few file descriptors are left; raise the open file limit")
)

// keptFraction of the connections are for the nodes of the cluster and for this machine,
// from which an operator looks when nothing else works.
const keptFraction = 16

// ConnLimit limits the connections of a port. An IP address may open another one only while it has fewer
// than remain free, so no single address gets more than about half. It is safe for concurrent use.
type ConnLimit struct {
	max   int
	nodes *Nodes

	mu   sync.Mutex
	open int
	from map[netip.Addr]int
}

// NewConnLimit makes a limit for at most max connections. nodes may be nil.
func NewConnLimit(max int, nodes *Nodes) *ConnLimit {
	return &ConnLimit{max: max, nodes: nodes, from: map[netip.Addr]int{}}
}

// Enter lets a connection in, or says why not. Leave must follow when it is closed.
func (g *ConnLimit) Enter(nc net.Conn) error {
	from := AddressOf(nc)
	_, local := nc.RemoteAddr().(*net.UnixAddr)
	trusted := local || from.IsLoopback() || g.nodes != nil && g.nodes.Know(from)
	g.mu.Lock()
	defer g.mu.Unlock()
	left := g.max - g.open
	if !trusted {
		left -= g.max / keptFraction
	}
	switch {
	case left <= 0:
		return ErrFull
	case g.from[from] >= left:
		return ErrAddress
	case !spareFile(nc, trusted):
		return ErrFiles
	}
	g.enterLocked(from)
	return nil
}

// Replace admits a connection without checking any limit, because the caller is closing another one
// for it. Both count until Leave is called for each.
func (g *ConnLimit) Replace(nc net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.enterLocked(AddressOf(nc))
}

func (g *ConnLimit) enterLocked(from netip.Addr) {
	g.open++
	g.from[from]++
}

// Leave counts a connection no more.
func (g *ConnLimit) Leave(nc net.Conn) {
	from := AddressOf(nc)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open--
	if g.from[from]--; g.from[from] == 0 {
		delete(g.from, from)
	}
}

// Open is the number of connections.
func (g *ConnLimit) Open() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open
}

// From is how many of them an address has.
func (g *ConnLimit) From(a netip.Addr) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.from[a]
}

// AddressOf is where a connection comes from, without the port. It is the zero address
// for what is no TCP connection.
func AddressOf(nc net.Conn) netip.Addr {
	if a, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
