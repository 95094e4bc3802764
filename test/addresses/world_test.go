package addresses

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/test/memnet"
)

// dnsMode is the behaviour of the name service.
type dnsMode struct {
	name    string
	delay   time.Duration
	answers bool
}

var (
	healthyDNS  = dnsMode{"healthy", 0, true}
	slowDNS     = dnsMode{"slow", 300 * time.Millisecond, true}
	verySlowDNS = dnsMode{"very slow", 3 * time.Second, true}
	silentDNS   = dnsMode{"silent", time.Hour, false}
	failingDNS  = dnsMode{"failing", 0, false}
	dnsModes    = []dnsMode{healthyDNS, slowDNS, verySlowDNS, silentDNS, failingDNS}
)

// A world is a network with a name service and several clusters. The first cluster is the client's original one.
type world struct {
	clusters []*cluster
	started  time.Time

	mu         sync.Mutex
	records    map[string]netip.Addr
	dns        dnsMode
	delays     map[netip.Addr]time.Duration // of the next connection attempt to an IP address
	lastIP     netip.Addr
	violations []string
	events     []string
}

type cluster struct {
	id    int64
	named bool // the servers advertise host names, not IP addresses
	metas []*server
	node  *server
}

func (c *cluster) servers() []*server { return append(slices.Clone(c.metas), c.node) }

type shape struct {
	metas int
	named bool
}

func newWorld(shapes []shape) *world {
	w := &world{
		started: time.Now(), dns: healthyDNS, lastIP: netip.MustParseAddr("10.0.0.0"),
		records: map[string]netip.Addr{}, delays: map[netip.Addr]time.Duration{},
	}
	for index, shape := range shapes {
		c := &cluster{id: int64(index + 1), named: shape.named}
		for i := range shape.metas {
			c.metas = append(c.metas, &server{world: w, cluster: c, host: fmt.Sprintf("meta%d.c%d", i, c.id), port: 34601})
		}
		c.node = &server{world: w, cluster: c, host: fmt.Sprintf("node.c%d", c.id), port: 34801}
		w.clusters = append(w.clusters, c)
		for _, s := range c.servers() {
			w.start(s, w.newIP())
		}
	}
	w.events = nil
	return w
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// locked runs f with the world's mutex held. Methods without a context or a connection need that mutex.
func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) logf(format string, args ...any) {
	w.events = append(w.events, fmt.Sprintf("%8v  %s", time.Since(w.started), fmt.Sprintf(format, args...)))
}

func (w *world) newIP() netip.Addr {
	w.lastIP = w.lastIP.Next()
	return w.lastIP
}

func (w *world) serverAt(ip netip.Addr) *server {
	for _, c := range w.clusters {
		for _, s := range c.servers() {
			if s.running && s.ip == ip {
				return s
			}
		}
	}
	return nil
}

// start restarts s at ip, and points its host name there. A server that already has the address is stopped.
func (w *world) start(s *server, ip netip.Addr) {
	other := w.serverAt(ip)
	if other != nil && other != s {
		w.stop(other)
	}
	s.closeConnections()
	s.running, s.ip = true, ip
	w.records[s.host] = ip
	w.logf("%s starts at %v", s.host, ip)
}

// stop stops s and deletes its host name, as Docker and Kubernetes do.
func (w *world) stop(s *server) {
	s.closeConnections()
	s.running = false
	delete(w.records, s.host)
	w.logf("%s stops, and its name is deleted", s.host)
}

func (w *world) point(host string, ip netip.Addr) {
	w.records[host] = ip
	w.logf("the name %s points to %v", host, ip)
}

func (w *world) delay(ip netip.Addr, d time.Duration) {
	w.delays[ip] = d
	w.logf("the next connection to %v is delayed by %v", ip, d)
}

func (w *world) setDNS(mode dnsMode) {
	w.dns = mode
	w.logf("DNS is %s", mode.name)
}

// mutate applies a random event. Most events affect the client's original cluster.
func (w *world) mutate(r *rand.Rand) {
	own, other := w.clusters[0], pick(r, w.clusters[1:]...)
	if r.IntN(5) == 0 {
		own, other = other, own
	}
	s, stranger := pick(r, own.metas...), pick(r, other.metas...)
	if r.IntN(2) == 0 {
		s, stranger = own.node, other.node
	}
	switch r.IntN(11) {
	case 0:
		w.stop(s)
	case 1:
		w.start(s, s.ip)
	case 2:
		w.start(s, w.newIP())
	case 3:
		w.start(stranger, s.ip)
	case 4:
		for i := range min(len(own.metas), len(other.metas)) {
			w.start(other.metas[i], own.metas[i].ip)
		}
	case 5:
		w.point(s.host, stranger.ip)
	case 6: // the name wins a race against the IP address
		w.point(s.host, stranger.ip)
		w.delay(s.ip, 300*time.Millisecond)
	case 7:
		delete(w.records, s.host)
		w.logf("the name %s is deleted", s.host)
	case 8:
		w.setDNS(pick(r, dnsModes...))
	default:
		w.delay(s.ip, pick(r, 300*time.Millisecond, time.Second, 2*time.Second))
	}
}

// lookup implements resolver.LookupFunc.
func (w *world) lookup(ctx context.Context, _, host string) ([]netip.Addr, error) {
	var mode dnsMode
	w.locked(func() { mode = w.dns })
	if mode.delay > 0 {
		wait.Sleep(ctx, mode.delay)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	ip, found := w.records[host]
	if ctx.Err() != nil || !mode.answers || !found {
		return nil, &net.DNSError{Err: "no answer", Name: host, IsNotFound: mode.answers && !found}
	}
	return []netip.Addr{ip}, nil
}

// dialUncached waits for the name service before it connects, as net.Dialer does.
func (w *world) dialUncached(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); notIP != nil {
		ips, err := w.lookup(ctx, "ip", host)
		if err != nil {
			return nil, err
		}
		address = strings.Replace(address, host, ips[0].String(), 1)
	}
	return w.connect(ctx, network, address)
}

// connect opens a connection to a numeric address.
func (w *world) connect(ctx context.Context, _, address string) (net.Conn, error) {
	at := netip.MustParseAddrPort(address)
	var delay time.Duration
	w.locked(func() {
		delay = w.delays[at.Addr()]
		delete(w.delays, at.Addr())
	})
	if delay > 0 {
		wait.Sleep(ctx, delay)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.serverAt(at.Addr())
	if s == nil || s.port != at.Port() {
		return nil, syscall.ECONNREFUSED
	}
	near, far := memnet.Pipe()
	s.accept(far)
	return &clientConn{Conn: near}, nil
}

// clientConn tells the resolver whether it is still open.
type clientConn struct {
	net.Conn
	closed atomic.Bool
}

func (c *clientConn) IsOpen() bool { return !c.closed.Load() }

func (c *clientConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// reached checks the only rule: no request arrives at a cluster other than the client's first.
func (w *world) reached(s *server, request string) {
	if s.cluster != w.clusters[0] {
		w.violate("%s reached %s", request, s.host)
	}
}

func (w *world) violate(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf(format, args...))
	w.logf("VIOLATION: "+format, args...)
}
