package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

// Whatever was under way in the old group ends with it. The survivor must be able to elect itself,
// even if it had no vote, was leaving, or lay in an older copy of its directory.
func TestAnySurvivorBecomesTheOnlyVoter(t *testing.T) {
	healthy := after(t, withNodes(t, 3), tableOn("t", []int64{1, 2}), &ConfirmLeaders{[]LeaderEvent{{1, 0, 4, 1}}})
	for name, tc := range map[string]struct {
		before   Command
		survivor int64 // its replica id and its node
	}{
		"without a vote": {&AddReplica{TableID: 1, NodeID: 3, Replaces: 1}, 3},
		"leaving":        {&RetireReplica{1, 0, 2}, 2},
		"outdated":       {&RegisterNode{Node: *healthy.Node(2), Outdated: true}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := after(t, healthy, tc.before)
			id := s.Shard(1, 0).NextReplicaID
			p := after(t, s, &ReformShard{1, 0, tc.survivor, 9, DrawNumber()}).Shard(1, 0)

			require.Equal(t, []Replica{{ID: id, NodeID: tc.survivor, Voting: true}}, p.Replicas)
			require.True(t, p.Initially(id), "it bootstraps the group; there is none to join")
			require.False(t, p.Initially(1))
			require.Zero(t, p.Leader)
			require.EqualValues(t, 9, p.TermBase)
		})
	}
}

// The reconciler may have commands for the old group in flight.
func TestLateCommandsOfTheOldGroupMissTheNewOne(t *testing.T) {
	s := after(t, withNodes(t, 3), tableOn("t", []int64{1, 2}), &ReformShard{1, 0, 2, 9, DrawNumber()})
	refused(t, s, &RemoveReplica{1, 0, 2}, fault.NotFound)
	refused(t, s, &AddReplica{TableID: 1, NodeID: 3, Replaces: 1}, fault.NotFound)
	refused(t, s, &AdoptReplica{1, 0, 1, 1, true}, fault.WrongState)
	require.Same(t, s.Table(1), after(t, s, &ConfirmLeaders{[]LeaderEvent{{1, 0, 99, 1}}}).Table(1))
}
