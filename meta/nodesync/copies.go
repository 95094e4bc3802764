package nodesync

import (
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Some replica servers keep a copy of the whole catalog, for the day when all metas are lost with their disks. It comes with the
// answer to their SYNC, when it has changed.
const (
	copyHolders = 5
	// copyPause and copyRate bound what one server is sent: a copy in so long, and so many bytes a second on average.
	copyPause = 2 * time.Second
	copyRate  = 1 << 20
	// maxCopy leaves half of the largest frame to the rest of an answer. A catalog of 100,000 shards has some 10 MB.
	maxCopy = 32 << 20
)

// copies decides who is sent the catalog, and when. Every SYNC asks, so saying no must cost next to nothing.
type copies struct {
	mu      sync.Mutex
	holders []int64
	chosen  time.Time           // when the holders were chosen,
	among   int                 // and among how many nodes
	after   map[int64]time.Time // by node: when the next one may go
}

// copyDue reports whether node is one of the holders and may be sent a copy now. The holders are
// chosen again every copyPause, and sooner if there are too few or the number of nodes has changed.
func (s *Server) copyDue(state *catalog.State, node int64) bool {
	c, now := &s.copies, s.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	// Choosing looks at every node.
	if nodes := len(state.Nodes()); len(c.holders) < copyHolders || c.among != nodes || now.Sub(c.chosen).Abs() >= copyPause {
		c.holders, c.chosen, c.among = s.copyHolders(state), now, nodes
	}
	return slices.Contains(c.holders, node) && !now.Before(c.after[node])
}

// pause delays a node's next copy in proportion to the n bytes of this one, which keeps the average
// below copyRate.
func (c *copies) pause(node int64, n int, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.after == nil || len(c.after) > catalog.MaxNodes {
		c.after = map[int64]time.Time{}
	}
	c.after[node] = now.Add(max(copyPause, time.Duration(n)*time.Second/copyRate))
}

// copyFor adds a snapshot of the catalog to the SYNC reply r if the node is a holder and its copy
// lacks an edit. The snapshot is encoded for each reply, which is why the pause also follows one
// that turns out to be too large to send. Call it only for a node that judge has accepted: a
// refused one may hold the last copy of a newer catalog.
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
