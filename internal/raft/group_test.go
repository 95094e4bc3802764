package raft

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// sharedHost is for several subtests with a shard each, since opening a host writes megabytes.
func sharedHost(t *testing.T, change func(*Options)) *Host {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	change(&o)
	h, err := Open(o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

func TestLifeOfAReplica(t *testing.T) {
	h := sharedHost(t, func(*Options) {})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := func(t *testing.T, g Group) {
		require.NoError(t, h.StartInMemory(ctx, g, func(_, _ uint64) statemachine.IStateMachine { return new(sum) }))
	}

	// Several early candidates would split the votes, and a restarted one may have a leader.
	t.Run("only the lowest founder campaigns early, and only once", func(t *testing.T) {
		members := map[uint64]string{2: "n5", 3: "n6"}
		lowest := Group{ShardID: 1, ReplicaID: 2, Members: members}
		require.True(t, h.isFirst(lowest))
		require.False(t, h.isFirst(Group{ShardID: 1, ReplicaID: 3, Members: members}))
		require.False(t, h.isFirst(Group{ShardID: 1, ReplicaID: 2, Members: members, Join: true}))
		start(t, lowest)
		require.False(t, h.isFirst(lowest))
	})
	t.Run("a rooted replica is not sent the log from its start", func(t *testing.T) {
		for shard, rooted := range map[uint64]bool{2: false, 3: true} {
			start(t, Group{ShardID: shard, ReplicaID: 2, Join: true, Rooted: rooted})
			require.Equal(t, !rooted, h.guard.incoming(&raftpb.Message{Type: raftpb.Replicate, ShardID: shard, From: 1, To: 2}))
		}
	})
	t.Run("a failed replica may save snapshots again after a restart", func(t *testing.T) {
		g := Group{ShardID: 4, ReplicaID: 2, Join: true}
		start(t, g)
		h.Fail(4, 2, io.ErrUnexpectedEOF)
		require.Nil(t, h.validator.find(4, 2))
		require.True(t, h.failed.owns(snapshotDir(4, 2)))
		start(t, g)
		require.NotNil(t, h.validator.find(4, 2))
		require.False(t, h.failed.owns(snapshotDir(4, 2)))
	})
	t.Run("removal waits for the replica to be unloaded", func(t *testing.T) {
		start(t, Group{ShardID: 5, ReplicaID: 2, Join: true})
		require.NoError(t, h.Stop(5, 2))
		require.NoError(t, h.RemoveData(ctx, 5, 2))
		require.False(t, h.HasReplica(5, 2))
	})
}
