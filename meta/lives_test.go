package meta

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// TestLivesOfANode: which copy of a replica server's directory the metas take for the node, and what becomes of its replicas.
func TestLivesOfANode(t *testing.T) {
	withCluster(t, 1, 1, func(t *testing.T, c *cluster) {
		c.leader()
		created, _ := c.create(0, "t", 1, 1, false)
		require.Equal(t, code.OK, created)
		node := c.nodes[0]
		node.set(func() { node.log = 100 })
		require.Eventually(t, func() bool { return c.metas[0].tracker.Position(1).Log == 100 }, patience, 10*time.Millisecond)

		// sync is what a process with this directory would say. Life 11 is the node's.
		sync := func(log int64, lives ...*arion.NodeLife) *arion.SyncResponse {
			e := *node.endpoint
			e.Boot, e.Life, e.RPCAddress = 2, lives[len(lives)-1].Number, "127.0.0.1:1"
			q := &arion.SyncRequest{Node: &e, Replicas: []*arion.ReplicaReport{}, Disk: &arion.DiskStat{}, Lives: lives, Log: log, ClusterName: "test"}
			r := arion.NewSyncResponse()
			c.must(0, "RPC_ARION_SYNC", q, r)
			return r
		}
		outdated := func(r *arion.SyncResponse) bool {
			require.Equal(t, code.OK, r.Err.Code(), r.Hint)
			require.Len(t, r.Replicas, 1)
			return r.Replicas[0].Outdated
		}
		first := &arion.NodeLife{Number: 11}

		r := sync(100, first, &arion.NodeLife{Number: 12, Log: 100})
		require.Equal(t, code.InconsistentState, r.Err.Code(), "the node itself still runs")
		require.True(t, r.Expelled)
		require.Contains(t, r.Hint, node.endpoint.RPCAddress)

		node.close()
		require.False(t, outdated(sync(100, first, &arion.NodeLife{Number: 13, Log: 100})), "a restart elsewhere")
		require.False(t, outdated(sync(150, first, &arion.NodeLife{Number: 13, Log: 100})))
		require.False(t, outdated(sync(150, first, &arion.NodeLife{Number: 13, Log: 100}, &arion.NodeLife{Number: 14, Log: 150})))
		copied := []*arion.NodeLife{first, {Number: 13, Log: 100}, {Number: 15, Log: 120}}
		require.True(t, outdated(sync(120, copied...)), "a copy made while life 13 ran, which was heard of at 150")
		require.True(t, outdated(sync(130, copied...)), "it stays so")
		require.True(t, outdated(sync(130, append(copied, &arion.NodeLife{Number: 16, Log: 130})...)), "after another start, too")
	})
}

// What only the leading meta server remembers is gone when all servers lose power together.
func TestPlacesReachTheCatalog(t *testing.T) {
	withCluster(t, 1, 1, func(t *testing.T, c *cluster) {
		c.leader()
		created, _ := c.create(0, "t", 1, 1, false)
		require.Equal(t, code.OK, created)
		node := c.nodes[0]
		for _, log := range []int64{100, 200, 300} {
			node.set(func() { node.log = log })
			require.Eventually(t, func() bool { return c.metas[0].group.State().Node(1).Position.Log == uint64(log) }, patience, 10*time.Millisecond)
		}
	})
}
