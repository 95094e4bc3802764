// Package memnet is a network in memory, for tests on the simulated clock of testing/synctest:
// that clock stands still while a goroutine waits for a real socket.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"
)

// socketBuffer is how many bytes a writer can be ahead of its reader.
const socketBuffer = 64 << 10

// Network connects those who dial with those who listen. The zero value is ready.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*bufconn.Listener

	// dialing lets one Dial at a time make its pipes, which start timers that are due at once. Go 1.26
	// runs all timers of a bubble in one context of the race detector, and crashes if two run together.
	dialing sync.Mutex
}

// Run runs a test on a simulated clock that begins in 2030; the year 2000 of synctest is before
// the epoch of expiry times. It must not run in parallel with other tests.
func Run(t *testing.T, test func(*testing.T, *Network)) {
	t.Helper()
	emptyPools()
	defer emptyPools()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		test(t, new(Network))
	})
}

// emptyPools clears every sync.Pool. Some hold channels, which must not enter or leave a bubble.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// Listen is net.Listen for a numeric address. It takes over from an earlier listener there.
func (n *Network) Listen(_, addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners == nil {
		n.listeners = map[string]*bufconn.Listener{}
	}
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), uint16(50000+len(n.listeners)))
	}
	ln := bufconn.Listen(socketBuffer)
	n.listeners[at.String()] = ln
	return listener{ln, net.TCPAddrFromAddrPort(at)}, nil
}

// Dial is net.Dialer.DialContext. It returns when the connection has been accepted.
func (n *Network) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n.mu.Lock()
	ln := n.listeners[addr]
	n.mu.Unlock()
	if ln == nil {
		return nil, syscall.ECONNREFUSED
	}
	n.dialing.Lock()
	unlock := sync.OnceFunc(n.dialing.Unlock)
	defer unlock()
	return ln.DialContext(beforeWait{ctx, unlock})
}

// beforeWait calls a function when somebody is about to wait for the context: bufconn has then made
// its pipes, and waits for Accept.
type beforeWait struct {
	context.Context
	call func()
}

func (c beforeWait) Done() <-chan struct{} {
	c.call()
	return c.Context.Done()
}

type listener struct {
	net.Listener
	addr net.Addr
}

func (l listener) Addr() net.Addr { return l.addr }
