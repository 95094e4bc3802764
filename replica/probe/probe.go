// Package probe measures network connectivity and latency from one replica server to a few others in each
// zone. It only takes measurements; the leading meta server compares the results from all servers to detect
// broken links and slow servers.
package probe

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
)

const (
	// interval is the time between two probes of a peer. It is also the timeout of each probe.
	interval = time.Second
	// remembered is the number of recent round-trip times whose minimum is reported. Queueing delays only some
	// probes, whereas distance delays all of them. A server so busy that it delays all probes has already been
	// detected as busy by then.
	remembered = 8
	// steadyAfter is the number of consecutive successful probes after which a peer counts as stable, rather
	// than just recovered.
	steadyAfter = 8
	// A server probes peersPerZone servers in its own zone and in each of the next otherZones zones. This
	// covers every pair of zones in clusters with up to nine zones, at a cost that does not grow with the
	// cluster.
	peersPerZone = 2
	otherZones   = 4
)

// A Prober periodically probes a few other replica servers. It is safe for concurrent use.
type Prober struct {
	self int64
	pool *rpc.Pool
	stop context.CancelFunc
	done sync.WaitGroup

	mu    sync.Mutex
	peers []*peer
}

// A peer is a server being probed. All fields except id and address are guarded by Prober.mu.
type peer struct {
	id       int64
	address  string
	answered time.Time
	streak   int             // successful probes since the last failure
	trips    []time.Duration // the most recent round-trip times
}

// Start starts probing on behalf of the node self, until Close is called. It takes ownership of pool.
func Start(self int64, pool *rpc.Pool) *Prober {
	ctx, stop := context.WithCancel(context.Background())
	p := &Prober{self: self, pool: pool, stop: stop}
	p.done.Go(func() {
		for ctx.Err() == nil {
			p.round(ctx)
		}
	})
	return p
}

// Close stops probing and closes the pool.
func (p *Prober) Close() {
	p.stop()
	p.done.Wait()
	p.pool.Close()
}

// SetNodes selects the peers to probe from the list of all replica servers. It keeps the measurements of
// peers that remain selected.
func (p *Prober) SetNodes(nodes []*arion.NodeEndpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var peers []*peer
	for _, n := range choose(p.self, nodes) {
		next := &peer{id: n.NodeID, address: n.RPCAddress, answered: time.Now()}
		if at := slices.IndexFunc(p.peers, func(o *peer) bool { return o.id == next.id && o.address == next.address }); at >= 0 {
			next = p.peers[at]
		}
		peers = append(peers, next)
	}
	p.peers = peers
}

// choose returns the peers that the node with the given ID should probe. If that node is the i-th node of its
// own zone, the selection in every zone starts at position i+1, so that probes are spread evenly. All nodes
// without a zone are treated as one zone.
func choose(self int64, nodes []*arion.NodeEndpoint) (peers []*arion.NodeEndpoint) {
	byZone, own, position := map[string][]*arion.NodeEndpoint{}, "", 0
	for _, n := range slices.SortedFunc(slices.Values(nodes), func(a, b *arion.NodeEndpoint) int { return cmp.Compare(a.NodeID, b.NodeID) }) {
		if n.NodeID == self {
			own, position = n.Zone, len(byZone[n.Zone])
		}
		byZone[n.Zone] = append(byZone[n.Zone], n)
	}
	zones := slices.Sorted(maps.Keys(byZone))
	first, _ := slices.BinarySearch(zones, own)
	for i := range min(len(zones), 1+otherZones) {
		members := byZone[zones[(first+i)%len(zones)]]
		for j := range min(len(members), peersPerZone) {
			if n := members[(position+1+j)%len(members)]; n.NodeID != self {
				peers = append(peers, n)
			}
		}
	}
	return peers
}

// round probes each peer once, and returns after one interval.
func (p *Prober) round(ctx context.Context) {
	p.mu.Lock()
	peers := p.peers
	p.mu.Unlock()
	var calls sync.WaitGroup
	for _, to := range peers {
		calls.Go(func() { p.probe(ctx, to) })
	}
	wait.Sleep(ctx, interval)
	calls.Wait()
}

func (p *Prober) probe(ctx context.Context, to *peer) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	sent, status := time.Now(), arion.NewStatusResponse()
	err := p.pool.Call(ctx, to.address, frame.RPCArionStatus, &arion.StatusRequest{Brief: true}, status)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil || status.Node == nil || status.Node.NodeID != to.id {
		to.streak = 0
		return
	}
	to.streak++
	to.answered = time.Now()
	to.trips = append(to.trips[max(0, len(to.trips)+1-remembered):], to.answered.Sub(sent))
}

// Links returns the current measurements.
func (p *Prober) Links() (links []*arion.PeerLink) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, to := range p.peers {
		link := &arion.PeerLink{NodeID: to.id, SilentMs: time.Since(to.answered).Milliseconds(), Steady: to.streak >= steadyAfter}
		if len(to.trips) == remembered {
			link.TripMicros = max(1, slices.Min(to.trips).Microseconds())
		}
		links = append(links, link)
	}
	return links
}
