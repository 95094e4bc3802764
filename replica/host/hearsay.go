package host

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/internal/whereabouts"
)

// A node that reaches no meta server asks other replica servers for two things. One is where the
// meta servers are, since all that it knows may have been replaced while it was away. The other is
// the names of its tables: it can still lead shards and forward requests, and must not judge and
// route them by a name that has passed to another table.

const (
	// outOfTouch is how long after the last answer of the metas a node begins to ask others.
	outOfTouch = 2 * syncInterval
	// peersAsked is how many it asks each syncInterval, which bounds the calls while all metas are down.
	peersAsked = 4
	// deserted is for how long no known meta server must have answered anything before the node
	// follows one that calls it. A meta server that was started on a copy of a directory calls too, and
	// must not win the node during an election.
	deserted = 5 * time.Second
)

// hearsay is the state for that. Host.mu guards it.
type hearsay struct {
	peers []string        // rpc addresses of all replica servers
	named map[int32]int64 // by table, the version of a name that came from one of them
}

// Metas returns the addresses at which meta servers may be, the likeliest first.
func (h *Host) Metas() []string { return h.link.metas.Addresses() }

// learnMetas notes the meta servers of an answer that is obeyed.
func (h *Host) learnMetas(resp *arion.SyncResponse) {
	if !resp.Unchanged {
		h.learnPeers(resp.Nodes)
	}
	if len(resp.Metas) == 0 { // of an earlier release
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

// Invited takes note of meta servers that ask the node to report, if they are of its cluster and it
// has lost its own.
func (h *Host) Invited(clusterID int64, metas []string) {
	h.mu.Lock()
	ours := h.obeyed.ClusterID == clusterID
	h.mu.Unlock()
	if ours && h.link.unansweredFor() > deserted {
		h.link.metas.Hint(metas)
	}
}

// Whereabouts tells where the meta servers are, and the names of those of the tables that the node
// has.
func (h *Host) Whereabouts(tables []int32) *arion.MetasResponse {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &arion.MetasResponse{ClusterID: h.obeyed.ClusterID, Metas: h.link.metas.Members(), Servers: h.link.hearsay.peers}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(tables))) {
		if t := h.tables[id]; t != nil {
			version := max(t.Version, h.link.hearsay.named[id])
			r.Tables = append(r.Tables, t.Naming(version))
		}
	}
	return r
}

// keepInTouch runs beside the sync loop, whose rounds take long while meta servers do not answer.
func (h *Host) keepInTouch() {
	for wait.Sleep(h.ctx, syncInterval); h.ctx.Err() == nil; wait.Sleep(h.ctx, syncInterval) {
		h.askPeers()
	}
}

// askPeers asks a few other replica servers, if the node is out of touch. One that was never told the
// meta servers under its present setting asks nobody; see whereabouts.Open.
func (h *Host) askPeers() {
	h.mu.Lock()
	peers, q := h.link.hearsay.peers, &arion.MetasRequest{Tables: slices.Collect(maps.Keys(h.tables))}
	lost := time.Since(h.lastSync) > outOfTouch
	h.mu.Unlock()
	if !lost || h.link.metas.Members() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(h.ctx, syncInterval)
	defer cancel()
	var calls sync.WaitGroup
	for _, addr := range whereabouts.Some(peers, peersAsked) {
		calls.Go(func() {
			if r := arion.NewMetasResponse(); h.o.Pool.Call(ctx, addr, frame.RPCArionMetas, q, r) == nil {
				h.hear(r)
			}
		})
	}
	calls.Wait()
}

// hear takes over what another server of the cluster knows better. Nothing of it is stored, and the
// next answer of the metas replaces it.
func (h *Host) hear(r *arion.MetasResponse) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.ClusterID != h.obeyed.ClusterID || time.Since(h.lastSync) <= outOfTouch {
		return
	}
	h.link.metas.Hint(r.Metas)
	for _, n := range r.Tables {
		t := h.tables[n.TableID]
		if t == nil || t.Number != n.Number || n.Version <= max(t.Version, h.link.hearsay.named[t.ID]) {
			continue
		}
		if h.link.hearsay.named[t.ID] = n.Version; t.HasNaming(n) {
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
