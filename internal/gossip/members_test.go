package gossip

import (
	"fmt"
	"testing"

	"github.com/hashicorp/memberlist"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestOnlyTheLivingAreToldAndOnlyTheAbsentAreJoined(t *testing.T) {
	g, _ := offline(9)
	endpoint := func(id int64, role arion.NodeRole) *arion.NodeEndpoint {
		return &arion.NodeEndpoint{NodeID: id, Boot: 5, Role: role, GossipAddress: fmt.Sprint("10.0.0.1:", id)}
	}
	g.members.put(endpoint(3, arion.NodeRole_REPLICA), true)
	g.members.put(endpoint(2, arion.NodeRole_META), true)
	g.members.put(endpoint(1, arion.NodeRole_META), true)
	g.members.put(endpoint(1, arion.NodeRole_META), false)
	g.members.put(endpoint(4, arion.NodeRole_META), false) // never seen alive

	var order []int64
	for _, m := range g.Members() {
		order = append(order, m.Endpoint.NodeID)
	}
	require.Equal(t, []int64{2, 3, 1}, order)
	require.Equal(t, []memberlist.Address{{Addr: "10.0.0.1:2", Name: "0000000000000002.5"}}, g.members.metas())
	g.opts.Seeds = []string{"10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:03", "10.0.0.1:4", "no port"}
	require.Equal(t, []string{"10.0.0.1:1", "10.0.0.1:4"}, g.absentSeeds())
}
