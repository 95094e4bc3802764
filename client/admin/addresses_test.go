package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDeadNodeGivesUpAnAddressThatAnotherHas(t *testing.T) {
	nodes := []NamedNode{
		{Node{"10.0.0.1:1", true}, "moved:1"},
		{Node{"10.0.0.1:1", false}, "displaced:1"},
		{Node{"10.0.0.2:1", false}, "dead:1"},
	}
	dropTakenAddresses(nodes)
	require.Equal(t, []Node{{"10.0.0.1:1", true}, {"displaced:1", false}, {"10.0.0.2:1", false}}, withoutNames(nodes))
	n, _ := findNode(nodes, "10.0.0.1:1")
	require.Equal(t, "moved:1", n.Name)
}

func TestFailedListingIsNoUnknownNode(t *testing.T) {
	listing := fakekv.Match{RPC: frame.RPCListNodes}
	onFake(t, "no answer", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		fake.Script(listing, 0, fakekv.Action{Silence: true})
		addr := fake.Node(0).Addr()
		_, err := a.FindNode(t.Context(), addr)
		require.ErrorIs(t, err, client.ErrTimeout)
		require.Equal(t, addr, a.NodeAt(t.Context(), addr).Name)
		require.ErrorContains(t, a.RestartNode(t.Context(), addr, func() error { return nil }), "list-nodes")
	})
	onFake(t, "no right to list", func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
		fake.Script(listing, 0, fakekv.Action{Error: code.ACLDeny.String()})
		n, err := a.FindNode(t.Context(), "typed:1")
		require.NoError(t, err)
		require.Equal(t, "typed:1", n.Name)
	})
}

func TestCommandsNeedNoLookupOfTheLeadersName(t *testing.T) {
	require.Equal(t, "10.0.0.2:1", firstMeta("meta1:1", "10.0.0.2:1"))
	require.Equal(t, "meta1:1", firstMeta("meta1:1", "service:1"))
	require.Equal(t, "10.0.0.1:1", firstMeta("10.0.0.1:1", "10.0.0.2:1"))
	require.Empty(t, firstMeta("", "10.0.0.2:1"))
}
