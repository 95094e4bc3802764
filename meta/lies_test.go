package meta

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/test/skip"
)

// A term that only gossip, or a report in somebody else's name, speaks of never gets into the catalog, where it would hide
// the real leaders for ever.
func TestLiesAboutTerms(t *testing.T) {
	skip.IfShort(t)
	withCluster(t, 1, 3, func(t *testing.T, c *cluster) {
		c.leader()
		_, id := c.create(0, "temp", 1, 3, true)
		p := c.metas[0].group.State().Shard(id, 0)
		lie := &arion.ReplicaReport{TableID: id, State: arion.ReplicaState_SERVING, Term: 1 << 62,
			ReplicaID: p.Replicas[0].ID, LeaderReplicaID: p.Replicas[0].ID}
		var liar *fakeNode
		for _, n := range c.nodes {
			n.set(func() { n.term = 9 })
			if n.endpoint.NodeID == p.Replicas[0].NodeID {
				liar = n
			}
		}
		recorded := func() int64 { return c.metas[0].group.State().Shard(id, 0).Term }
		require.Eventually(t, func() bool {
			c.metas[0].tracker.Heard(liar.endpoint.NodeID, []*arion.ReplicaReport{lie})
			c.must(0, "RPC_ARION_SYNC", &arion.SyncRequest{Node: liar.endpoint, Replicas: []*arion.ReplicaReport{lie}}, arion.NewSyncResponse())
			require.LessOrEqual(t, recorded(), int64(9))
			return recorded() == 9
		}, patience, time.Millisecond, "the real term")
		require.Eventually(t, func() bool {
			q := c.query(0, "temp").Partitions[0]
			return q.Ballot == 9 && q.Primary.String() == liar.endpoint.RPCAddress
		}, patience, time.Millisecond)
	})
}
