package nodesync

import (
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Some replica servers keep a copy of the whole catalog, in case all meta servers and their disks are lost.
// Whenever the catalog has changed, a new copy is sent with the reply to their SYNC.
const (
	copyHolders = 5
	// copyPause is the minimum interval between two copies sent to one server, and copyRate is the maximum
	// average rate in bytes per second.
	copyPause = 2 * time.Second
	copyRate  = 1 << 20
	// maxCopy is the size limit of a catalog copy. It leaves half of the maximum frame size for the rest of the
	// reply. A catalog of 100,000 shards takes about 10 MB.
	maxCopy = 32 << 20
)

// copies tracks which nodes receive a copy of the catalog, and when. It is consulted on every SYNC, so the
// case in which no copy is due must be very cheap.
type copies struct {
	mu      sync.Mutex
	holders []int64
	chosen  time.Time           // when the holders were chosen
	among   int                 // number of nodes at that time
	after   map[int64]time.Time // per node, the earliest time for its next copy
}

// copyDue reports whether a copy of the catalog may be sent to the given node now. Only a few chosen nodes keep
// copies. These nodes are chosen again at intervals of copyPause, or sooner if too few were found or the
// cluster's node count has changed.
func (s *Server) copyDue(state *catalog.State, node int64) bool {
	c, now := &s.copies, s.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	// Choosing the holders scans all nodes, so the result is cached.
	if nodes := len(state.Nodes()); len(c.holders) < copyHolders || c.among != nodes || now.Sub(c.chosen).Abs() >= copyPause {
		c.holders, c.chosen, c.among = s.copyHolders(state), now, nodes
	}
	return slices.Contains(c.holders, node) && !now.Before(c.after[node])
}

// pause postpones the next catalog copy for a node after a copy of n bytes. The delay is proportional to n,
// which keeps the average transfer rate below copyRate.
func (c *copies) pause(node int64, n int, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.after == nil || len(c.after) > catalog.MaxNodes {
		c.after = map[int64]time.Time{}
	}
	c.after[node] = now.Add(max(copyPause, time.Duration(n)*time.Second/copyRate))
}

// copyFor adds a snapshot of the catalog to the SYNC reply r if the node was chosen to keep a copy and its copy
// is out of date. Encoding a snapshot is expensive, so the node's next copy is postponed even if this snapshot
// turns out to be too large to send.
//
// Call copyFor only after Server.judge has accepted the node. A rejected node may have the only remaining copy
// of a newer catalog, which must not be overwritten.
func (s *Server) copyFor(state *catalog.State, q *arion.SyncRequest, r *arion.SyncResponse) {
	if q.CatalogCopy >= int64(state.Edited) || !s.copyDue(state, q.Node.NodeID) {
		return
	}
	text := state.Snapshot()
	s.copies.pause(q.Node.NodeID, len(text), s.Now())
	if len(text) > maxCopy {
		s.throttle.Log(s.Log.WithFields(logrus.Fields{"bytes": len(text), "limit": maxCopy}), logrus.WarnLevel, "copy",
			"the catalog is too large to be copied to replica servers")
		return
	}
	r.Catalog, r.CatalogIndex = text, int64(state.Index)
}

// copyHolders chooses the nodes that keep copies: the first live node of every zone, then the
// second of every zone, and so on. The order is by address, so the choice is stable while the same
// nodes are alive, also across meta leaders.
func (s *Server) copyHolders(state *catalog.State) []int64 {
	type candidate struct {
		node int64
		rank int // within its zone
	}
	var all []candidate
	count := map[string]int{}
	for _, n := range s.Servers(state) {
		if n.Alive {
			all = append(all, candidate{n.ID, count[n.Zone]})
			count[n.Zone]++
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return a.rank - b.rank })
	var out []int64
	for _, c := range all[:min(len(all), copyHolders)] {
		out = append(out, c.node)
	}
	return out
}
