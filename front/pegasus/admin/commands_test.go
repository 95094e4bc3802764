package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestForgettingARefusedNodeLetsTablesBeMade(t *testing.T) {
	l := newLeader(t, 1)
	q := metatest.SyncOf(9, "c", nil)
	q.Replicas = metatest.Held(77)
	l.nodes.Sync(l.Context(), q, l.Time, "")
	require.Contains(t, l.Says("node.refused"), metatest.Address(9)+" refused, keeps 1 replicas")
	l.Refuses("node.forget "+metatest.Address(9), "stop it first")
	l.Silence()
	l.Says("node.forget " + metatest.Address(9))
	r, err := handle(l.Context(), l, l.createTable, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)})
	require.NoError(t, err)
	require.EqualValues(t, 78, r.Appid, "above the table that the node may come back with")
}

// Node ids are random, so the node that was replaced may sort before or behind its successor.
func TestAddressMeansTheNodeThatHasItNow(t *testing.T) {
	for _, ids := range [][]int64{{1, 2}, {2, 1}} {
		l := newLeader(t, 0)
		for _, id := range ids {
			l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: metatest.Address(1)}})
		}
		n, err := api.FindNode(l.Catalog, metatest.Address(1))
		require.NoError(t, err)
		require.Equal(t, ids[1], n.ID)
		require.Same(t, n, l.nodeAt(l.Catalog, metatest.Address(1)), "for the tools of Pegasus, too")
	}
}
