package raft

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/test/ports"
)

// TestCommittedMembers: the log tells the members as raft has them, with a snapshot and without one, of a replica that runs
// and of one that does not.
func TestCommittedMembers(t *testing.T) {
	const shard, replica = 1<<62 | 7, 1
	o := Options{
		Dir: filepath.Join(t.TempDir(), "raft"), Cluster: "test", NodeID: 1, Address: ports.Address(t),
		Tick: 10 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1, Workers: 1, MaxInMemLogBytes: 64 << 20, Log: obs.Discard(),
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	h, err := Open(o)
	require.NoError(t, err)
	require.NoError(t, h.StartOnDisk(ctx, Group{ShardID: shard, ReplicaID: replica, Members: map[uint64]string{replica: string(NodeTarget(1))}},
		func(_, _ uint64) statemachine.IOnDiskStateMachine { return &recorder{} }))
	nh := h.NodeHost()

	raftSays := func() Members {
		m, err := nh.SyncGetShardMembership(ctx, shard)
		require.NoError(t, err)
		out := Members{Index: m.ConfigChangeID, Voting: targetsOf(m.Nodes), NonVoting: targetsOf(m.NonVotings), Removed: map[uint64]bool{}}
		for id := range m.Removed {
			out.Removed[id] = true
		}
		return out
	}
	require.Eventually(t, func() bool { _, err := nh.SyncGetShardMembership(ctx, shard); return err == nil }, 20*time.Second, time.Millisecond)
	index := func() uint64 { return raftSays().Index }
	node := func(n int64) string { return string(NodeTarget(n)) }
	for _, step := range []struct {
		name    string
		do      func() error
		refused bool
	}{
		{name: "the begin", do: func() error { return nil }},
		{name: "added", do: func() error { return nh.SyncRequestAddNonVoting(ctx, shard, 2, node(2), index()) }},
		{name: "planned on other members", do: func() error { return nh.SyncRequestAddNonVoting(ctx, shard, 3, node(3), 1) }, refused: true},
		{name: "an address twice", do: func() error { return nh.SyncRequestAddNonVoting(ctx, shard, 3, node(2), index()) }, refused: true},
		{name: "a snapshot", do: func() error {
			_, err := nh.SyncRequestSnapshot(ctx, shard, dragonboat.SnapshotOption{OverrideCompactionOverhead: true})
			return err
		}},
		{name: "another", do: func() error { return nh.SyncRequestAddNonVoting(ctx, shard, 3, node(3), index()) }},
		{name: "removed", do: func() error { return nh.SyncRequestDeleteReplica(ctx, shard, 2, index()) }},
		{name: "never again", do: func() error { return nh.SyncRequestAddNonVoting(ctx, shard, 2, node(2), index()) }, refused: true},
		{name: "the last one stays", do: func() error { return nh.SyncRequestDeleteReplica(ctx, shard, replica, index()) }, refused: true},
	} {
		require.Equal(t, step.refused, step.do() != nil, step.name)
		got, err := h.CommittedMembers(shard, replica)
		require.NoError(t, err, step.name)
		require.Equal(t, raftSays(), got, step.name)
	}

	// With the vote of a member that does not run the group has no quorum any more, and only the log can tell.
	require.NoError(t, nh.SyncRequestAddReplica(ctx, shard, 3, node(3), index()))
	require.NoError(t, h.Close())
	h, err = Open(o)
	require.NoError(t, err)
	defer h.Close()
	got, err := h.CommittedMembers(shard, replica)
	require.NoError(t, err)
	require.Equal(t, map[uint64]Target{1: NodeTarget(1), 3: NodeTarget(3)}, got.Voting)
	require.Empty(t, got.NonVoting)
	require.Equal(t, map[uint64]bool{2: true}, got.Removed)

	_, err = h.CommittedMembers(shard, 9)
	require.Error(t, err)
}

// A lost catalog is rebuilt from these memberships, so a change that dragonboat rejects must not count.
func TestWhichCommittedChangesTakeEffect(t *testing.T) {
	m := &raftpb.Membership{Addresses: map[uint64]string{1: "a", 2: "b"}, NonVotings: map[uint64]string{3: "c"}}
	for name, tc := range map[string]struct {
		kind    raftpb.ConfigChangeType
		replica uint64
		target  string
		want    bool
	}{
		"promotion":                        {raftpb.AddNode, 3, "c", true},
		"promotion on another node":        {raftpb.AddNode, 3, "d", false},
		"non-voter added again":            {raftpb.AddNonVoting, 3, "c", false},
		"demotion":                         {raftpb.AddNonVoting, 1, "a", false},
		"voter moved to another node":      {raftpb.AddNode, 1, "d", false},
		"second replica beside a voter":    {raftpb.AddNonVoting, 4, "a", false},
		"removal of one of two voters":     {raftpb.RemoveNode, 1, "", true},
		"removal of one that never joined": {raftpb.RemoveNode, 4, "", true},
	} {
		require.Equal(t, tc.want, acceptsChange(m, &raftpb.ConfigChange{Type: tc.kind, ReplicaID: tc.replica, Address: tc.target}), name)
	}
}
