package raft

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"
)

// One host serves all of these, since opening one writes megabytes.
func TestLoneHost(t *testing.T) {
	o := testOptions(t, t.TempDir(), freeAddress(t))
	h, err := Open(o)
	require.NoError(t, err)
	defer h.Close()
	create := func(_, _ uint64) statemachine.IStateMachine { return new(sum) }

	t.Run("a lease ends before the promises behind it", func(t *testing.T) {
		require.Positive(t, h.Lease())
		require.LessOrEqual(t, h.Lease()+o.Tick, h.guard.hold)
		require.Less(t, h.guard.hold+o.Tick, h.ElectionTimeout(), "the pacer delays an answer by up to a tick")
	})

	t.Run("nobody else sets its address", func(t *testing.T) {
		require.NoError(t, h.SetAddresses(map[int64]string{o.NodeID: "stale:1", 6: "other:1"}))
		require.Error(t, h.SetAddresses(map[int64]string{6: "moved:1", 7: "no port"}))
		require.Equal(t, o.Address, h.book.Lookup(h.Self()))
		require.Equal(t, "other:1", h.book.Lookup(NodeTarget(6)))
	})

	t.Run("a literal address can be dialled", func(t *testing.T) {
		targets, err := h.Targets(map[uint64]string{1: "meta:1"})
		require.NoError(t, err)
		require.Equal(t, "meta:1", h.book.Lookup(Target(targets[1])))
	})

	t.Run("it does not stand in for another member", func(t *testing.T) {
		for member, want := range map[string]string{"n6": `belongs to "n6"`, "six": "is neither"} {
			require.ErrorContains(t, h.StartInMemory(t.Context(), Group{ShardID: 1, ReplicaID: 1, Members: map[uint64]string{1: member, 2: "n5"}}, create), want)
			require.False(t, h.HasReplica(1, 1))
		}
	})

	t.Run("only a stopped replica loses its log", func(t *testing.T) {
		require.NoError(t, h.StartInMemory(t.Context(), Group{ShardID: 2, ReplicaID: 1, Join: true}, create))
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.Error(t, h.RemoveData(ended, 2, 1))
		require.ErrorContains(t, h.StartInMemory(ended, Group{ShardID: 2, ReplicaID: 2, Join: true}, create), "still loaded")
		require.True(t, h.HasReplica(2, 1))
		require.NoError(t, errors.Join(h.Stop(2, 1), h.Stop(2, 1)))
		require.Nil(t, h.gate.find(2, 1))
	})

	t.Run("an unknown replica leaves no trace", func(t *testing.T) {
		require.NoError(t, errors.Join(h.CommitAll(3, 1), h.RemoveData(t.Context(), 3, 1)))
		_, known := h.LogEnd(3, 1)
		require.False(t, known)
	})

	t.Run("data is needed unless a snapshot file has it", func(t *testing.T) {
		require.Zero(t, h.DataNeeded(4, 1))
		for i, tc := range []struct {
			dummy bool
			size  int
			want  uint64
		}{{true, shrunkFile + 1, 7}, {false, shrunkFile, 7}, {false, shrunkFile + 1, 0}} {
			ss := raftpb.Snapshot{Index: uint64(10 + i), OnDiskIndex: 7, Dummy: tc.dummy, Filepath: filepath.Join(t.TempDir(), "snapshot")}
			require.NoError(t, os.WriteFile(ss.Filepath, make([]byte, tc.size), 0o600))
			require.NoError(t, h.wal.Load().SaveSnapshots([]raftpb.Update{{ShardID: 4, ReplicaID: 1, Snapshot: ss}}))
			require.Equal(t, tc.want, h.DataNeeded(4, 1), "%+v", tc)
		}
	})

	t.Run("members change with the commit", func(t *testing.T) {
		entries := []raftpb.Entry{
			changeEntry(1, raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 1, Address: "a", Initialize: true}),
			changeEntry(2, raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 2, Address: "b", ConfigChangeId: 1}),
		}
		for commit := range 3 {
			u := raftpb.Update{ShardID: 5, ReplicaID: 1, State: raftpb.State{Term: 4, Commit: uint64(commit)}, EntriesToSave: entries}
			require.NoError(t, h.wal.Load().SaveRaftState([]raftpb.Update{u}, 1))
			m, err := h.CommittedMembers(5, 1)
			require.NoError(t, err)
			require.Len(t, m.Voting, commit)
		}
		require.NoError(t, h.wal.Load().RemoveEntriesTo(5, 1, 1))
		_, err := h.CommittedMembers(5, 1)
		require.ErrorIs(t, err, errTruncated)
	})
}

func TestWhenAHostMaySpeakForItsSleepers(t *testing.T) {
	g, c := newTestGuard()
	h := &Host{o: Options{Tick: time.Millisecond, HeartbeatTicks: 2, ElectionTicks: 10, Sleep: true}, guard: g, delays: newDelays(c.now)}
	healthyFor := func() (ticks int) {
		for ; h.healthy() && ticks < 100; ticks++ {
			c.sleep(h.Tick())
		}
		return ticks
	}
	h.delays.begin(1)
	require.Zero(t, healthyFor(), "no worker has finished a pass")
	h.delays.end(1)
	h.delays.begin(1)
	require.Equal(t, 2, healthyFor(), "a save that outlasts a heartbeat")
	h.delays.end(1)
	h.SetUnfit(true)
	require.Zero(t, healthyFor())
	h.SetUnfit(false)
	require.Equal(t, 30, healthyFor(), "three of dragonboat's ticks without a pass")
}
