package cluster

import (
	"bytes"
	"context"
	"hash/fnv"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/memnet"
)

const (
	// latency is the time from one host to another. Without it, a client that asks again as soon
	// as it is answered would keep time from passing.
	latency = 100 * time.Microsecond
	// drainTime lets the goroutines end that outlive their servers, such as memberlist's probes.
	drainTime = 5 * time.Minute
	// simulatedPort is the rpc port of every simulated server.
	simulatedPort = 34601
)

// World is a network of simulated machines in virtual time, with any number of clusters and
// clients. Its methods, and those of its clusters, are safe for concurrent use.
type World struct {
	// Net connects the machines. Its methods inject faults.
	Net *memnet.Network

	t       *testing.T
	seed    uint64
	backups string

	mu       sync.Mutex
	hosts    map[string]*memnet.Host
	unmounts []func()
}

// Simulate runs test in virtual time, which begins in 2030. The seed determines the ids of nodes
// and the random faults, but not the order in which goroutines run. It must not run in parallel
// with other tests.
func Simulate(t *testing.T, seed uint64, test func(*testing.T, *World)) {
	t.Helper()
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		w := &World{Net: n, t: t, seed: seed, backups: t.TempDir(), hosts: map[string]*memnet.Host{}}
		t.Cleanup(w.end)
		n.Seed(seed)
		n.SetLatency(latency)
		test(t, w)
	})
}

// end follows the stop of all clusters.
func (w *World) end() {
	time.Sleep(drainTime)
	for _, unmount := range w.unmounts {
		unmount()
	}
}

func (w *World) mount(dir string, disk fsys.FS) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unmounts = append(w.unmounts, fsys.Mount(dir, disk))
}

// Start runs a cluster and waits until every server is ready. Each server has a machine of its
// own, and stores with the mem engine unless o.Opener says otherwise. The clusters of a world need
// different names, and share their directory for backups.
func (w *World) Start(o Options) *Cluster {
	w.t.Helper()
	return start(w.t, o, w)
}

// Host returns the machine of a name, such as that of a client. It is added on first use.
func (w *World) Host(name string) *memnet.Host {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hosts[name] == nil {
		// Loopback addresses, so that a dial that bypasses the simulation cannot leave this machine.
		n := len(w.hosts)
		w.hosts[name] = w.Net.Host(netip.AddrFrom4([4]byte{127, 1, byte(n / 250), byte(n%250 + 1)}))
	}
	return w.hosts[name]
}

// source is a random source that is safe for concurrent use.
type source struct {
	mu  sync.Mutex
	pcg *rand.PCG
}

// source returns the random numbers that the seed determines for a name.
func (w *World) source(name string) *source {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // never fails
	return &source{pcg: rand.NewPCG(w.seed, h.Sum64())}
}

func (s *source) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pcg.Uint64()
}

// Host is the machine of a server in a World.
func (c *Cluster) Host(name string) *memnet.Host {
	n, m := c.node(name), c.machine(name)
	n.mu.Lock()
	defer n.mu.Unlock()
	return m.host
}

// Readdress gives a replica server in a World another IP address. The server must not run. Its former
// host stays as it is, so after PowerOff nothing is ever answered there.
func (c *Cluster) Readdress(name string) {
	n := c.node(name)
	n.changing.Lock()
	defer n.changing.Unlock()
	n.closeGhost()
	host := c.world.Host("after " + c.Addr(name))
	host.SetZone(c.Zone(name))
	n.mu.Lock()
	n.machine.host, n.addr = host, netip.AddrPortFrom(host.Addr(), simulatedPort).String()
	n.cfg.RPC.Listen = n.addr
	n.mu.Unlock()
	c.net.name(n.cfg.RaftAddress(), name)
}

// ClientOptions are what a client needs to reach the cluster. In a World, it runs on the host
// "client".
func (c *Cluster) ClientOptions() []client.Option {
	if c.world == nil {
		return nil
	}
	return []client.Option{client.WithDialer(c.world.Host("client").Dial)}
}

// Connect opens a client of the cluster that the test's end closes.
func (c *Cluster) Connect(o ...client.Option) *client.Client {
	c.t.Helper()
	return Connect(c.t, c.Metas(), append(c.ClientOptions(), o...)...)
}

// Shell runs one command of the shell, as `arion shell --yes` would.
func (c *Cluster) Shell(ctx context.Context, words ...string) (stdout, stderr string, status int) {
	var out, errs bytes.Buffer
	s := &command.Session{
		Metas: c.Metas(), ClientOptions: c.ClientOptions(), Timeout: command.DefaultTimeout, Yes: true,
		Printer: &render.Printer{Out: &out, Err: &errs},
	}
	if c.world == nil {
		s.Timeout = time.Minute // in real time, a busy machine must not make servers look silent
	}
	defer s.Close()
	line := make([]parse.Word, len(words))
	for i, word := range words {
		line[i].Text = word
	}
	status = s.Run(ctx, line)
	return out.String(), errs.String(), status
}
