// Package memnet is a network in memory, for tests on the simulated clock of testing/synctest:
// that clock stands still while a goroutine waits for a real socket.
//
// Network.Listen and Network.Dial make connections without faults. Those between two of its Hosts
// are subject to the Link between them.
package memnet

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// socketBuffer is how many bytes a writer can be ahead of its reader.
const socketBuffer = 64 << 10

// Network connects those who dial with those who listen. The zero value is ready.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	hosts     map[netip.Addr]*Host
	conns     map[*conn]struct{} // the open ends of connections between hosts

	backoff atomic.Bool // see UseBackoff

	links    sync.Mutex // guards the rest; no other lock is taken under it
	faults   map[route]Link
	trips    map[zonePair]time.Duration
	cutZones map[zonePair]bool
	latency  time.Duration
	random   rand.PCG
}

// Run runs a test on a simulated clock that begins in 2030; the year 2000 of synctest is before
// the epoch of expiry times. It must not run in parallel with other tests.
//
// The test runs on one processor. In Go 1.26 the timers of a bubble share one context of the race
// detector, and the process crashes when two threads fire timers at the same moment.
func Run(t *testing.T, test func(*testing.T, *Network)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	emptyPools()
	defer emptyPools()
	running.Add(1)
	defer running.Add(-1)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		test(t, new(Network))
	})
}

// running counts the calls of Run that are under way.
var running atomic.Int32

// Running reports whether a test is in the virtual time of Run.
func Running() bool { return running.Load() > 0 }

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
		n.listeners = map[string]*listener{}
	}
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), uint16(50000+len(n.listeners)))
	}
	ln := &listener{addr: net.TCPAddrFromAddrPort(at), dialled: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[at.String()] = ln
	return ln, nil
}

// Dial is net.Dialer.DialContext. It returns when the connection has been accepted.
func (n *Network) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n.mu.Lock()
	ln := n.listeners[addr]
	n.mu.Unlock()
	if ln == nil {
		return nil, syscall.ECONNREFUSED
	}
	near, far := connected()
	select {
	case ln.dialled <- far:
		return near, nil
	case <-ln.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type listener struct {
	addr    net.Addr
	dialled chan net.Conn
	closed  chan struct{}
	once    sync.Once
	release func() // frees the port of a Host; may be nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialled:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		if l.release != nil {
			l.release()
		}
	})
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
