package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/mux"
)

var threeMetas = []string{"a:1", "b:1", "c:1"}

// inFirstCluster returns a set at all of whose addresses cluster 1 has answered.
func inFirstCluster(t *testing.T, addrs ...string) *Metas {
	m := NewMetas(newPool(t), addrs)
	for _, addr := range addrs {
		require.NoError(t, m.Admit(addr, metasResponse(1, addrs, "node:1"), false))
	}
	return m
}

func TestEmptyCatalogLeavesTheClientWithItsNodes(t *testing.T) {
	m := inFirstCluster(t, "a:1")
	err := m.Admit("a:1", metasResponse(2, []string{"a:1"}), false)
	require.ErrorIs(t, err, mux.ErrOtherCluster)
	require.False(t, IsReplaced(err), "the catalog may be rebuilt")
	m.Settle()
	require.NoError(t, m.Admit("node:1", metasResponse(1, nil), false))
	require.NoError(t, m.Admit("a:1", metasResponse(1, []string{"a:1"}, "node:1"), false))
}

func TestClusterWithoutNodesIsNotFinal(t *testing.T) {
	m := NewMetas(newPool(t), threeMetas)
	for _, addr := range threeMetas {
		require.NoError(t, m.Admit(addr, metasResponse(2, threeMetas), false))
	}
	require.EqualValues(t, 2, m.Cluster())
	require.Zero(t, m.FinalCluster())

	rebuilt := metasResponse(1, []string{"a:1"}, "node:1")
	require.Error(t, m.Admit("a:1", rebuilt, false), "the majority has the empty catalog")
	m.forget("b:1")
	m.forget("c:1")
	m.Settle()
	require.NoError(t, m.Admit("a:1", rebuilt, false))
	require.EqualValues(t, 1, m.FinalCluster())
}

func TestChoiceBecomesFinalWithTheFirstNode(t *testing.T) {
	m := NewMetas(newPool(t), []string{"a:1"})
	require.NoError(t, m.Admit("a:1", metasResponse(1, nil), false))
	m.noteServersLocked("node:1")
	require.Error(t, m.Admit("a:1", metasResponse(2, nil, "node:2"), false))
}

func TestOpeningChoosesByMajority(t *testing.T) {
	m := NewMetas(newPool(t), threeMetas)
	stranger := metasResponse(2, []string{"a:1"}, "node:2")
	require.NoError(t, m.Admit("a:1", stranger, false))
	require.True(t, m.Undecided())
	require.NoError(t, m.Admit("b:1", metasResponse(1, threeMetas, "node:1"), false))
	require.EqualValues(t, 1, m.FinalCluster())
	require.Error(t, m.Admit("a:1", stranger, false))
}

func TestClusterIsReplacedOnlyOnceItsMetaServersAreGone(t *testing.T) {
	m := inFirstCluster(t, threeMetas...)
	other := metasResponse(2, threeMetas, "node:2")
	for _, addr := range []string{"node:1", "a:1", "b:1"} {
		err := m.Admit(addr, other, false)
		require.ErrorContains(t, err, "reopen the client")
		require.False(t, IsReplaced(err), addr)
	}
	m.forget("c:1")
	m.Settle()
	require.True(t, IsReplaced(m.Admit("a:1", other, false)))
	require.EqualValues(t, 1, m.Cluster())
}

func TestUnconfirmedAddressLeadsOnlyToThePresentCluster(t *testing.T) {
	m := inFirstCluster(t, "a:1")
	require.NoError(t, m.Admit("a:1", metasResponse(1, nil), true))
	require.Error(t, m.Admit("a:1", metasResponse(0, nil), true))
	require.NoError(t, m.Admit("a:1", metasResponse(0, nil), false))
}
