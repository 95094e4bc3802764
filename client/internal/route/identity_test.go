package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
)

var threeMetas = []string{"a:1", "b:1", "c:1"}

// inFirstCluster returns a set at all of whose addresses cluster 1 has answered.
func inFirstCluster(t *testing.T, addrs ...string) *Metas {
	m := NewMetas(newPool(t), addrs)
	for _, addr := range addrs {
		require.True(t, m.Admit(addr, whereabouts(1, addrs, "node:1"), false))
	}
	return m
}

func TestEmptyCatalogLeavesTheClientWithItsNodes(t *testing.T) {
	m := inFirstCluster(t, "a:1")
	require.True(t, m.Admit("a:1", whereabouts(2, []string{"a:1"}), false), "doctor must reach it")
	m.followSuccessor(false)
	require.True(t, m.Admit("node:1", whereabouts(1, nil), false))

	require.True(t, m.Admit("a:1", whereabouts(2, []string{"a:1"}, "node:2"), false))
	require.False(t, m.Admit("node:1", whereabouts(1, nil), false), "with nodes, it is a recreated cluster")
}

func TestLateMajorityCorrectsTheFirstChoice(t *testing.T) {
	for _, named := range [][]string{{"a:1"}, threeMetas} {
		m := NewMetas(newPool(t), threeMetas)
		stranger := whereabouts(2, named, "node:2")
		m.Admit("a:1", stranger, false)
		m.Settle()
		m.Admit("b:1", whereabouts(1, nil, "node:1"), false)
		require.True(t, m.Admit("c:1", whereabouts(1, nil, "node:1"), false))
		require.False(t, m.Admit("a:1", stranger, false))
	}
}

func TestSmallerClusterIsFollowedOnlyWhenNoNodeAnswers(t *testing.T) {
	m := inFirstCluster(t, threeMetas...)
	require.False(t, m.Admit("a:1", whereabouts(2, []string{"a:1"}, "node:2"), false))
	m.followSuccessor(true)
	require.EqualValues(t, 1, m.Cluster())
	m.followSuccessor(false)
	require.EqualValues(t, 2, m.Cluster())

	m.Admit("b:1", whereabouts(1, threeMetas, "node:1"), false)
	require.EqualValues(t, 1, m.Cluster(), "the majority has returned")
}

func TestOnlyTheOwnerOfAGivenNameOutranksLearntAddresses(t *testing.T) {
	for given, follows := range map[string]bool{"meta.example:1": true, "10.0.0.1:1": false} {
		m := NewMetas(newPool(t), []string{given})
		m.Resume(1, []string{"learnt:1"})
		require.False(t, m.Admit(given, whereabouts(2, []string{"other:1"}, "node:2"), false))
		require.Equal(t, follows, m.Admit(given, whereabouts(3, []string{given}, "node:3"), false), given)
	}
}

func TestChoiceWithoutAMajorityIsRechecked(t *testing.T) {
	var addrs []string
	for range 3 {
		addrs = append(addrs, startMeta(t, always(code.OK, whereabouts(1, nil))).addr)
	}
	m := NewMetas(newPool(t), addrs)
	require.False(t, m.recheck(bounded(t)), "servers that name no cluster are not polled")
	m.Admit(addrs[0], whereabouts(1, addrs, "node:1"), false)
	require.True(t, m.recheck(bounded(t)))
	m.Admit(addrs[1], whereabouts(1, addrs, "node:1"), false)
	require.False(t, m.recheck(bounded(t)))
}

func TestUnconfirmedAddressLeadsOnlyToThePresentCluster(t *testing.T) {
	m := inFirstCluster(t, "a:1")
	var switches [][2]int64
	m.OnSwitch = func(from, to int64) { switches = append(switches, [2]int64{from, to}) }
	successor := whereabouts(2, []string{"a:1"}, "node:2")
	require.True(t, m.Admit("a:1", whereabouts(1, nil), true))
	require.False(t, m.Admit("a:1", whereabouts(0, nil), true))
	require.False(t, m.Admit("a:1", successor, true))
	m.followSuccessor(false)
	require.Empty(t, switches)

	require.True(t, m.Admit("a:1", successor, false))
	require.Equal(t, [][2]int64{{1, 2}}, switches)
}
