package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

// The only node left in a zone takes a few copies at a time. The other shards wait for it: at level steady nothing would ever
// bring them back from a zone that has a replica already.
func TestRepairKeepsZonesApart(t *testing.T) {
	w := newWorld(t, 1, 6, "a", "b", "c")
	w.create("t", w.spread(32, 3))
	w.nodes[1].alive = false
	w.settle(1000, 0)
	require.Equal(t, 32, w.on(4))
}

func TestZoneIsLostAndComesBack(t *testing.T) {
	w := newWorld(t, 1, 6, "a", "b", "c")
	w.create("t", w.spread(8, 3))
	w.nodes[1].alive, w.nodes[4].alive = false, false
	w.settle(1000, 0)
	require.Zero(t, w.on(1)+w.on(4), "two replicas in a zone are better than two in all")

	w.nodes[1].alive, w.nodes[4].alive = true, true
	w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	for range 200 {
		w.step(0)
	}
	for i, p := range w.s.Table(1).Shards {
		var zones []string
		for _, r := range p.Replicas {
			zones = append(zones, w.s.Node(r.NodeID).Zone)
		}
		require.ElementsMatch(t, []string{"a", "b", "c"}, zones, "shard %d", i)
	}
}
