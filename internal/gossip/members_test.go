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
	put := func(id int64, role arion.NodeRole, alive bool) {
		endpoint := &arion.NodeEndpoint{NodeID: id, Boot: 5, Role: role, GossipAddress: fmt.Sprint("db1:", id)}
		g.members.put(endpoint, fmt.Sprint("10.0.0.1:", id), alive)
	}
	put(3, arion.NodeRole_REPLICA, true)
	put(2, arion.NodeRole_META, true)
	put(1, arion.NodeRole_META, true)
	put(1, arion.NodeRole_META, false)
	put(4, arion.NodeRole_META, false) // never seen alive

	var order []int64
	for _, m := range g.Members() {
		order = append(order, m.Endpoint.NodeID)
	}
	require.Equal(t, []int64{2, 3, 1}, order)
	require.Equal(t, []memberlist.Address{{Addr: "10.0.0.1:2", Name: "0000000000000002.5"}}, g.members.metas())
	g.opts.Seeds = []string{"10.0.0.1:1", "10.0.0.1:2", "db1:3", "10.0.0.1:4"}
	require.Equal(t, []string{"10.0.0.1:1", "10.0.0.1:4"}, g.absentSeeds())
}

func TestSeedIsResolvedToNumericAddresses(t *testing.T) {
	addrs, err := resolveSeed(t.Context(), "10.0.0.1:03")
	require.NoError(t, err)
	require.Equal(t, []string{"10.0.0.1:3"}, addrs)
	addrs, err = resolveSeed(t.Context(), "localhost:3")
	require.NoError(t, err)
	require.Contains(t, addrs, "127.0.0.1:3")
	_, err = resolveSeed(t.Context(), "no port")
	require.Error(t, err)
}
