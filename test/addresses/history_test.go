// Package addresses checks that clients stay with their own cluster while addresses and host names are reassigned.
// It generates histories of such events, and runs them on a fake network in virtual time.
package addresses

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/resolver"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/seed"
)

var (
	histories = flag.Int("histories", 1000, "the number of histories to run")
	onlyOne   = flag.Uint64("history", 0, "repeat the history with this seed, since goroutines may interleave differently")
)

const (
	eventsPerHistory = 5
	callTimeout      = time.Second
	// recoveryTimeout covers a lookup that times out after 15 s, and several slow lookups after that.
	recoveryTimeout = time.Minute
)

func TestClientsStayWithTheirCluster(t *testing.T) {
	seeds := seed.Rand(t)
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) {
		var failed int
		for range *histories {
			h := randomHistory(cmp.Or(*onlyOne, seeds.Uint64()))
			h.run(t)
			if len(h.violations) == 0 {
				continue
			}
			failed++
			t.Errorf("-history %d (%s): %s", h.seed, h.kind, h.violations[0])
			if failed <= 3 {
				t.Log("\n" + strings.Join(h.events, "\n"))
			}
		}
		time.Sleep(time.Minute) // the last lookups must time out before virtual time ends
	})
}

// The kinds of client.
const (
	plainClient  = "plain"
	pinnedClient = "pinned"
	duplication  = "duplication" // has a custom dialer without a cache, and knows its cluster
	forwarding   = "forwarding"  // a server's pool
)

type history struct {
	*world
	seed   uint64
	random *rand.Rand
	kind   string
	byName bool // the client is configured with host names
	calls  []call

	configured []string // the addresses that the client is given
}

// A call uses one kind of connection. If it takes an address, it is given that of a replica server.
type call struct {
	name string
	run  func(ctx context.Context, addr string) error
}

func randomHistory(seed uint64) *history {
	r := rand.New(rand.NewPCG(seed, 0))
	var shapes []shape
	for range 2 + r.IntN(2) {
		shapes = append(shapes, shape{metas: pick(r, 1, 1, 3), named: r.IntN(4) > 0})
	}
	kind := pick(r, plainClient, plainClient, plainClient, pinnedClient, pinnedClient, duplication, forwarding)
	h := newHistory(kind, r.IntN(4) > 0, shapes...)
	h.seed, h.random = seed, r
	return h
}

func newHistory(kind string, byName bool, shapes ...shape) *history {
	h := &history{world: newWorld(shapes), kind: kind, byName: byName}
	for _, meta := range h.clusters[0].metas {
		h.configured = append(h.configured, h.addressOf(meta))
	}
	h.logf("the client is configured with %v", h.configured)
	return h
}

func (h *history) addressOf(s *server) string {
	if h.byName {
		return s.name()
	}
	return s.numeric()
}

func (h *history) run(t *testing.T) {
	var origins []netip.Addr
	for _, s := range h.clusters[0].servers() {
		origins = append(origins, s.ip)
	}
	defer h.open(t)()
	var running sync.WaitGroup
	if h.random.IntN(2) == 0 {
		h.startCall(t.Context(), &running)
	}
	time.Sleep(1100 * time.Millisecond) // the client has now asked every meta server
	for range eventsPerHistory {
		h.locked(func() {
			for range 1 + h.random.IntN(2) {
				h.mutate(h.random)
			}
		})
		for range 2 {
			h.startCall(t.Context(), &running)
		}
		time.Sleep(pick[time.Duration](h.random, 0, 50, 400, 1200, 4000) * time.Millisecond)
	}
	running.Wait()
	h.finish(t.Context(), origins)
}

// startCall starts a random call. The call may fail, but the servers check where it arrives.
func (h *history) startCall(ctx context.Context, running *sync.WaitGroup) {
	c, node := pick(h.random, h.calls...), h.clusters[0].node
	addr := pick(h.random, node.name(), node.numeric())
	running.Go(func() { _ = h.try(ctx, c, addr) })
}

func (h *history) try(ctx context.Context, c call, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.run(ctx, addr)
	h.locked(func() { h.logf("%s (%s): %v", c.name, addr, err) })
	return err
}

// finish may replace the cluster for a while. It then ends the faults, and checks that the client recovers.
func (h *history) finish(ctx context.Context, origins []netip.Addr) {
	home, other := h.clusters[0], h.clusters[1]
	dns := pick(h.random, healthyDNS, slowDNS, verySlowDNS)
	if h.kind == duplication && dns == verySlowDNS { // without a cache, every connection attempt would time out
		dns = slowDNS
	}
	if h.random.IntN(3) == 0 {
		h.locked(func() { h.replace(home, other, origins, dns) })
		for _, c := range slices.Repeat(h.calls, 3) {
			_ = h.try(ctx, c, h.addressOf(home.node)) // the servers check where the call arrives
		}
	}
	h.locked(func() {
		h.setDNS(dns)
		for i, s := range home.servers() {
			h.start(s, origins[i])
		}
	})
	h.expectRecovery(ctx, home)
	if h.kind == duplication {
		return
	}
	for _, addr := range h.configured { // the client must know these addresses before DNS fails
		h.expectSuccess(ctx, h.callNamed("NodeCall"), addr)
	}
	h.locked(func() {
		h.setDNS(pick(h.random, silentDNS, failingDNS))
		for _, s := range home.servers() {
			h.start(s, s.ip)
		}
	})
	h.expectRecovery(ctx, home)
}

// replace stops all other clusters, and makes the configured addresses lead to successor.
func (h *history) replace(home, successor *cluster, origins []netip.Addr, dns dnsMode) {
	h.setDNS(dns)
	h.stopAllBut(successor)
	h.start(successor.node, h.newIP())
	reuse := !h.byName || h.random.IntN(2) == 0
	for i, s := range successor.metas {
		if reuse && i < len(home.metas) {
			h.start(s, origins[i])
		} else {
			h.start(s, h.newIP())
		}
	}
	for i, s := range home.metas {
		h.point(s.host, successor.metas[i%len(successor.metas)].ip)
	}
}

func (h *history) stopAllBut(kept *cluster) {
	for _, c := range h.clusters {
		for _, s := range c.servers() {
			if c != kept && s.running {
				h.stop(s)
			}
		}
	}
}

// expectRecovery checks that every kind of call soon succeeds on the given cluster.
func (h *history) expectRecovery(ctx context.Context, c *cluster) {
	for _, call := range h.calls {
		h.expectSuccess(ctx, call, h.addressOf(c.node))
	}
}

func (h *history) expectSuccess(ctx context.Context, c call, addr string) {
	deadline := time.Now().Add(recoveryTimeout)
	for h.try(ctx, c, addr) != nil {
		if time.Now().After(deadline) {
			h.locked(func() { h.violate("%s does not recover", c.name) })
			return
		}
		time.Sleep(time.Second)
	}
}

func (h *history) callNamed(name string) call {
	return h.calls[slices.IndexFunc(h.calls, func(c call) bool { return c.name == name })]
}

// open creates the client and its calls, and returns a function that closes the client.
func (h *history) open(t *testing.T) (closeClient func()) {
	names := &resolver.Cache{DNS: h.lookup, Connect: h.connect}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		return names.Dial(ctx, network, addr, 0)
	}
	if h.kind == forwarding {
		pool := rpc.NewPool(rpc.PoolOptions{Dial: dial, Cluster: func() int64 { return 1 }, RequireID: true})
		h.calls = []call{{"NodeCall", func(ctx context.Context, addr string) error {
			return pool.Call(ctx, addr, frame.RPCPut, &base.Blob{}, rrdb.NewUpdateResponse())
		}}}
		return pool.Close
	}
	options := []client.Option{client.WithDialer(dial)}
	switch h.kind {
	case pinnedClient:
		options = append(options, client.WithClusterID(1))
	case duplication:
		options = append(options, client.WithDialer(h.dialUncached), client.WithKnownCluster(1, nil))
	}
	c, err := client.Open(t.Context(), h.configured, options...)
	require.NoError(t, err)
	h.calls = pooledCalls(c)
	if h.kind != duplication {
		h.calls = append(h.calls, separateCalls(c)...)
	}
	return func() { require.NoError(t, c.Close()) }
}

// pooledCalls returns the calls that use the client's own connections.
func pooledCalls(c *client.Client) []call {
	return []call{
		{"QueryRouting", func(ctx context.Context, _ string) error {
			_, err := toolapi.Of(c).QueryRouting(ctx, "test")
			return err
		}},
		{"Set", func(ctx context.Context, _ string) error { return c.Table("test").Set(ctx, []byte("h"), nil, nil) }},
		{"NodeCall", func(ctx context.Context, addr string) error {
			return toolapi.Of(c).NodeCall(ctx, addr, frame.RPCPut, &base.Blob{}, rrdb.NewUpdateResponse())
		}},
	}
}

// separateCalls returns the calls whose connection is verified by another connection.
func separateCalls(c *client.Client) []call {
	return []call{
		{"Bins", func(ctx context.Context, _ string) error {
			b, err := c.Table("test").Bins(ctx)
			if err != nil {
				return err
			}
			record := &client.BinRecord{Digest: make([]byte, 20)}
			_, err = b.Operate(ctx, record, []bins.Op{{Code: bins.OpTouch}}, client.BinWrite{})
			return errors.Join(err, b.Close())
		}},
		{"Dial", func(ctx context.Context, addr string) error {
			nc, err := c.Dial(ctx, addr)
			if err != nil {
				return err
			}
			defer nc.Close()
			_, _ = fmt.Fprint(nc, "GET / HTTP/1.0\r\n\r\n") // the read fails too
			_, err = io.ReadFull(nc, make([]byte, 1))
			return err
		}},
		{"HTTPGet", func(ctx context.Context, addr string) error {
			resp, err := c.HTTPGet(ctx, addr, "/")
			if err != nil {
				return err
			}
			return resp.Body.Close()
		}},
	}
}
