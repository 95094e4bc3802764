package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// gossiping returns server 1, whose gossip knows only one member. The metas have told it of the
// servers 1 to 3.
func gossiping(t *testing.T, member *arion.NodeEndpoint) *Server {
	g, err := gossip.Open(gossip.Options{Endpoint: member, BindAddr: "127.0.0.1:0"})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	s := &Server{self: 1, gossip: g}
	s.addresses.Store(&map[int64]string{1: "one:1", 2: "two:1", 3: "three:1"})
	return s
}

// Aerospike's clients connect to the peers that they are told of, so the list has the other replica
// servers and nothing else. Requests are forwarded only to addresses that the metas vouch for.
func TestGossipAddsPeersButDivertsNoRequests(t *testing.T) {
	for _, tc := range []struct {
		name string
		node int64
		role arion.NodeRole
		want map[int64]string
	}{
		{"itself", 1, arion.NodeRole_REPLICA, map[int64]string{2: "two:1", 3: "three:1"}},
		{"moved server", 2, arion.NodeRole_REPLICA, map[int64]string{2: "rumour:1", 3: "three:1"}},
		{"new server", 4, arion.NodeRole_REPLICA, map[int64]string{2: "two:1", 3: "three:1", 4: "rumour:1"}},
		{"meta server", 4, arion.NodeRole_META, map[int64]string{2: "two:1", 3: "three:1"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := gossiping(t, &arion.NodeEndpoint{NodeID: tc.node, Boot: 1, Role: tc.role, RPCAddress: "rumour:1"})
			require.Equal(t, tc.want, s.others())
			require.Equal(t, "two:1", gossipView{s}.Address(2))
			require.Empty(t, gossipView{s}.Address(4))
		})
	}
}

// A replica that has failed or is closing may still name the leader of long ago.
func TestOnlyServingReplicasGuideTheGate(t *testing.T) {
	s := gossiping(t, &arion.NodeEndpoint{NodeID: 2, Boot: 1, Role: arion.NodeRole_REPLICA})
	s.gossip.SetReports([]*arion.ReplicaReport{
		{State: arion.ReplicaState_SERVING, Group: 1, TableID: 3, Shard: 4, ReplicaID: 5, LeaderReplicaID: 6, Term: 7, FirstSlot: 8, EndSlot: 9},
		{State: arion.ReplicaState_FAILED, Group: 2, TableID: 3, Shard: 5, ReplicaID: 1},
		{State: arion.ReplicaState_CLOSING, Group: 3, TableID: 3, Shard: 6, ReplicaID: 1},
	})

	var got []route.Report
	gossipView{s}.EachReport(func(r route.Report) { got = append(got, r) })
	require.Equal(t, []route.Report{{Node: 2, Table: 3, Shard: 4, Replica: 5, Leader: 6, Term: 7, Slots: key.Slots{From: 8, To: 9}}}, got)
}
