package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A leaving replica may still be needed for the quorum, and an outdated one for a recovery.
func TestReplicaKeepsItsDataUntilItIsRemoved(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1, 2}))
	number := s.Table(1).Number
	for _, c := range []Command{
		&RegisterNode{Node: *s.Node(2), Outdated: true},
		&RegisterNode{Node: Node{ID: 9, RPCAddress: s.Node(2).RPCAddress}},
		&RetireReplica{1, 0, 2},
	} {
		s = after(t, s, c)
		require.False(t, s.Gone(1, number, 0, 2), "after %+v", c)
	}
	require.True(t, after(t, s, &RemoveReplica{1, 0, 2}).Gone(1, number, 0, 2))
}

// Without a tombstone, the directories of a failed creation would stay on the nodes for ever.
func TestAbandonedTableLeavesATombstone(t *testing.T) {
	create := tableOn("t", []int64{1})
	s := after(t, withNodes(t, 1), create, &AbandonTable{1}, tableOn("t", []int64{1}))
	require.True(t, s.Gone(1, create.Number, 0, 1))
	require.False(t, s.Gone(2, create.Number, 0, 1), "id and number must both match")
	require.False(t, s.Gone(2, s.Table(2).Number, 0, 1), "the second attempt")
}
