package host

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/discovery"
	"github.com/arionkv/arion/internal/wait"
)

// A node that cannot reach any meta server asks other replica servers for two things. The first is the
// addresses of the meta servers, because all the ones it knows may have been replaced while it was offline.
// The second is the current names of its tables: it can still lead shards and forward requests, and must not
// authorise or route them by a name that now belongs to another table.

const (
	// askPeersAfter is how long after the last reply from the meta servers a node starts to ask its peers.
	askPeersAfter = 2 * syncInterval
	// peersAsked is the number of peers that a node asks per syncInterval. It limits the traffic while all meta
	// servers are down.
	peersAsked = 4
	// invitationDelay is how long all known meta servers must have been unresponsive before the node accepts an
	// invitation from another one. A meta server that was started from a copied directory also sends
	// invitations, and must not take over the node during an election.
	invitationDelay = 5 * time.Second
)

// hearsay is the state used to exchange information with other replica servers while the meta servers are
// unreachable. It is guarded by Host.mu.
type hearsay struct {
	peers []string        // RPC addresses of all replica servers
	named map[int32]int64 // version of each table name learned from a peer, by table id
}

// Metas returns the possible addresses of meta servers, most likely first.
func (h *Host) Metas() []string { return h.link.metas.Addresses() }

// learnMetas records the meta server addresses and peers from an accepted sync response.
func (h *Host) learnMetas(resp *arion.SyncResponse) {
	if !resp.Unchanged {
		h.learnPeers(resp.Nodes)
	}
	if len(resp.Metas) == 0 { // an empty list must not replace the saved addresses
		return
	}
	news := !slices.Equal(resp.Metas, h.link.metas.Members())
	if err := h.link.metas.Learn(resp.Metas); err != nil && news {
		h.log.WithError(err).Warn("cannot save the addresses of the meta servers to disk")
	}
}

func (h *Host) learnPeers(nodes []*arion.NodeEndpoint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.link.hearsay = hearsay{named: map[int32]int64{}}
	for _, n := range nodes {
		h.link.hearsay.peers = append(h.link.hearsay.peers, n.RPCAddress)
	}
}

// Invited handles an invitation, in which meta servers ask the node to report to them. The node records their
// addresses only if they belong to its cluster and the meta servers that it already knows have stopped
// responding.
func (h *Host) Invited(clusterID int64, metas []string) {
	h.mu.Lock()
	ours := h.obeyed.ClusterID == clusterID
	h.mu.Unlock()
	if ours && h.link.unansweredFor() > invitationDelay {
		h.link.metas.Hint(metas)
	}
}

// ClusterID returns the id of this node's cluster, or 0 if it is unknown. A node that has never held a replica has
// stored no id, and belongs to the cluster whose meta servers have last answered it.
func (h *Host) ClusterID() int64 { return h.cluster.Load() }

// DiscoveryReply returns the addresses of the meta servers, and the current names of the tables with the given
// IDs. Tables that this node does not know are omitted.
func (h *Host) DiscoveryReply(tables []int32) *arion.MetasResponse {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &arion.MetasResponse{ClusterID: h.ClusterID(), Metas: h.link.metas.Members(), Servers: h.link.hearsay.peers}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(tables))) {
		if t := h.tables[id]; t != nil {
			version := max(t.Version, h.link.hearsay.named[id])
			r.Tables = append(r.Tables, t.Naming(version))
		}
	}
	return r
}

// keepInTouch calls askPeers periodically. It is separate from the sync loop, whose rounds are slow while the
// meta servers do not respond.
func (h *Host) keepInTouch() {
	for wait.Sleep(h.ctx, syncInterval); h.ctx.Err() == nil; wait.Sleep(h.ctx, syncInterval) {
		h.askPeers()
	}
}

// askPeers queries a few other replica servers if the node has lost contact with the meta servers. It does
// nothing if the node has never received a member list under its current meta.servers setting; see
// discovery.Open.
func (h *Host) askPeers() {
	h.mu.Lock()
	peers, q := h.link.hearsay.peers, &arion.MetasRequest{Tables: slices.Collect(maps.Keys(h.tables))}
	lost := time.Since(h.lastSync) > askPeersAfter
	h.mu.Unlock()
	if !lost || h.link.metas.Members() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(h.ctx, syncInterval)
	defer cancel()
	var calls sync.WaitGroup
	for _, addr := range discovery.Some(peers, peersAsked) {
		calls.Go(func() {
			if r := arion.NewMetasResponse(); h.o.Pool.Call(ctx, addr, frame.RPCArionMetas, q, r) == nil {
				h.hear(r)
			}
		})
	}
	calls.Wait()
}

// hear adopts newer meta server addresses and table names from another server of the cluster. They are not
// persisted, and the next response from the meta servers replaces them.
func (h *Host) hear(r *arion.MetasResponse) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.ClusterID != h.ClusterID() || time.Since(h.lastSync) <= askPeersAfter {
		return
	}
	h.link.metas.Hint(r.Metas)
	for _, n := range r.Tables {
		t := h.tables[n.TableID]
		if t == nil || t.Number != n.Number || n.Version <= max(t.Version, h.link.hearsay.named[t.ID]) {
			continue
		}
		h.link.hearsay.named[t.ID] = n.Version
		if t.HasNaming(n) {
			continue
		}
		h.log.WithField("table", t.Name).WithField("name", n.Name).WithField("dropped", n.Dropped).
			Info("learned of a missed table change from another replica server")
		t = t.Named(n)
		h.tables[t.ID] = t
		for _, s := range h.slots {
			if s.id.table == t.ID && s.replica != nil {
				s.replica.use(t, h.ReleaseLevel())
			}
		}
		h.publishLocked()
	}
}
