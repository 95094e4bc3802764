package raft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

// The log tells the members as of its commit index, with a snapshot and without one.
func TestCommittedMembers(t *testing.T) {
	h, err := openFiles(t.TempDir(), "test", NodeTarget(1))
	require.NoError(t, err)
	defer func() { require.NoError(t, h.wal.Close()) }()
	_, err = h.CommittedMembers(7, 1)
	require.ErrorContains(t, err, "contains no data for replica 1")

	type targets = map[uint64]Target
	var want Members
	for i, step := range []struct {
		name              string
		change            Change
		voting, nonVoting targets // nil if the change is refused
	}{
		{"founding", Change{Kind: Promote, ReplicaID: 1, Target: "a", Founding: true}, targets{1: "a"}, targets{}},
		{"added", Change{Kind: AddNonVoter, ReplicaID: 2, Target: "b", After: 1}, targets{1: "a"}, targets{2: "b"}},
		{"planned on other members", Change{Kind: AddNonVoter, ReplicaID: 3, Target: "c", After: 1}, nil, nil},
		{"a target twice", Change{Kind: AddNonVoter, ReplicaID: 3, Target: "b", After: 2}, nil, nil},
		{"another, after a snapshot", Change{Kind: AddNonVoter, ReplicaID: 3, Target: "c", After: 2}, targets{1: "a"}, targets{2: "b", 3: "c"}},
		{"removed", Change{Kind: Remove, ReplicaID: 2, After: 5}, targets{1: "a"}, targets{3: "c"}},
		{"never again", Change{Kind: AddNonVoter, ReplicaID: 2, Target: "b", After: 6}, nil, nil},
		{"the last voter stays", Change{Kind: Remove, ReplicaID: 1, After: 6}, nil, nil},
		{"promoted", Change{Kind: Promote, ReplicaID: 3, Target: "c", After: 6}, targets{1: "a", 3: "c"}, targets{}},
	} {
		index := uint64(i + 1)
		if index == 5 {
			require.NoError(t, h.wal.SaveSnapshots([]proto.Update{{ShardID: 7, ReplicaID: 1, Snapshot: proto.Snapshot{Index: 4, Term: 1, Members: want}}}))
			require.NoError(t, h.wal.RemoveEntriesTo(7, 1, 4))
		}
		entry := proto.Entry{Index: index, Term: 1, Kind: proto.EntryChange, Cmd: step.change.AppendTo(nil)}
		for _, commit := range []uint64{index - 1, index} {
			u := proto.Update{ShardID: 7, ReplicaID: 1, State: proto.State{Term: 1, Commit: commit}, EntriesToSave: []proto.Entry{entry}}
			require.NoError(t, h.wal.SaveRaftState([]proto.Update{u}))
			if commit == index && step.voting != nil {
				want.Index, want.Voting, want.NonVoting = index, step.voting, step.nonVoting
				if step.change.Kind == Remove {
					want.Removed = map[uint64]bool{step.change.ReplicaID: true}
				}
			}
			got, err := h.CommittedMembers(7, 1)
			require.NoError(t, err, step.name)
			require.Equal(t, proto.Snapshot{Members: want}.AppendTo(nil), proto.Snapshot{Members: got}.AppendTo(nil), "%s: %+v, want %+v", step.name, got, want)
		}
	}

	require.NoError(t, h.wal.RemoveEntriesTo(7, 1, 5))
	_, err = h.CommittedMembers(7, 1)
	require.ErrorIs(t, err, wal.ErrCompacted, "a log with a gap after its snapshot gives no members")
}

// A lost catalog is rebuilt from these memberships, and the logs of earlier releases are replayed by these rules.
func TestWhichCommittedChangesTakeEffect(t *testing.T) {
	m := Members{Voting: map[uint64]Target{1: "a", 2: "b"}, NonVoting: map[uint64]Target{3: "c"}}
	for name, tc := range map[string]struct {
		kind    proto.ChangeKind
		replica uint64
		target  Target
		want    bool
	}{
		"promotion":                        {Promote, 3, "c", true},
		"promotion on another node":        {Promote, 3, "d", false},
		"non-voter added again":            {AddNonVoter, 3, "c", false},
		"demotion":                         {AddNonVoter, 1, "a", false},
		"voter moved to another node":      {Promote, 1, "d", false},
		"second replica beside a voter":    {AddNonVoter, 4, "a", false},
		"removal of one of two voters":     {Remove, 1, "", true},
		"removal of one that never joined": {Remove, 4, "", true},
	} {
		_, accepted := m.With(9, Change{Kind: tc.kind, ReplicaID: tc.replica, Target: tc.target})
		require.Equal(t, tc.want, accepted, name)
	}
}
