package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
)

// fourVoters has the voters 1 to 4 and the learner 5, each on the node of ten times its id.
func fourVoters() *membership {
	m := new(membership)
	for id := int64(1); id <= 5; id++ {
		m.members = append(m.members, &arion.ReplicaMember{ReplicaID: id, NodeID: 10 * id, Voting: id < 5})
	}
	return m
}

// The meta leader repeats a step until it sees it done.
func TestMemberChangesMayBeRepeated(t *testing.T) {
	const add, promote, remove = arion.MemberOp_ADD_NONVOTING, arion.MemberOp_PROMOTE, arion.MemberOp_REMOVE
	for _, tc := range []struct {
		op            arion.MemberOp
		replica, node int64
		done          bool
		err           error
	}{
		{add, 6, 60, false, nil},
		{add, 5, 50, true, nil},
		{add, 2, 20, true, nil}, // promoted since
		{add, 5, 60, false, kv.ErrInvalid},
		{promote, 5, 0, false, nil},
		{promote, 2, 0, true, nil},
		{promote, 6, 60, false, kv.ErrUnknown}, // raft would add a voter without data
		{remove, 2, 0, false, nil},
		{remove, 6, 0, true, nil},
		{remove, 1, 0, false, kv.ErrInvalid}, // the leader
		{99, 2, 20, false, kv.ErrInvalid},
	} {
		done, err := checkChange(fourVoters(), tc.op, tc.replica, tc.node, 1)
		require.ErrorIs(t, err, tc.err, "%+v", tc)
		require.Equal(t, tc.done, done, "%+v", tc)
	}
}

func TestOutcomesOfAMemberChange(t *testing.T) {
	for answer, want := range map[error]error{
		nil: nil, raft.ErrRejected: kv.ErrOutdated, raft.ErrBusy: kv.ErrBusy,
		raft.ErrNotLeader: kv.ErrNotLeader, raft.ErrStopped: kv.ErrNotLeader, raft.ErrUnknown: kv.ErrTimeout,
	} {
		require.ErrorIs(t, new(Shard).changeError(answer), want)
	}
}

func TestMajorityCountsEachVoterOnce(t *testing.T) {
	p := new(Shard)
	require.False(t, p.isMajority([]int64{1, 2, 3}), "the members are not known")
	p.members.known.Store(fourVoters())
	require.True(t, p.isMajority([]int64{1, 2, 3}))
	for _, third := range []int64{2, 5, 6} {
		require.False(t, p.isMajority([]int64{1, 2, third}), third)
	}
}
