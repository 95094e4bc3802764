package raft

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// One host serves all of these, since opening one writes megabytes.
func TestLoneHost(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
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
		require.Nil(t, h.validator.find(2, 1))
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

func TestLogOfAReplicaThatDoesNotRun(t *testing.T) {
	h := sharedHost(t, func(o *Options) { o.SyncInterval = time.Hour })
	log := h.wal.Load()
	add := func(t *testing.T, shard uint64, e raftpb.Entry) {
		last, _ := h.LogEnd(shard, 1)
		e.Index, e.Term = last+1, 4
		require.NoError(t, log.SaveRaftState([]raftpb.Update{{ShardID: shard, ReplicaID: 1, State: raftpb.State{Term: 4}, EntriesToSave: []raftpb.Entry{e}}}, 1))
	}

	// The meta servers take a node whose position has gone back for a restored copy.
	t.Run("the position counts only what is synced", func(t *testing.T) {
		add(t, 1, raftpb.Entry{}) // synced for its term
		before := h.LogPosition()
		add(t, 1, raftpb.Entry{})
		require.Equal(t, before, h.LogPosition())
		h.SyncLog()
		require.Greater(t, h.LogPosition(), before)
	})
	t.Run("the last command is found behind some elections", func(t *testing.T) {
		add(t, 2, raftpb.Entry{Type: raftpb.EncodedEntry, Cmd: []byte("\x00older")})
		add(t, 2, raftpb.Entry{Type: raftpb.EncodedEntry, Cmd: []byte("\x00last")})
		for _, want := range append(slices.Repeat([]string{"last"}, tailEntries), "") {
			end, err := h.End(2, 1)
			require.NoError(t, err)
			require.Equal(t, want, string(end.Command))
			add(t, 2, raftpb.Entry{})
		}
	})
	t.Run("a forced commit includes the last change of members", func(t *testing.T) {
		require.NoError(t, log.SaveBootstrapInfo(3, 1, raftpb.Bootstrap{Join: true}))
		add(t, 3, changeEntry(1, raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 1, Address: "a", Initialize: true}))
		require.NoError(t, h.CommitAll(3, 1))
		m, err := h.CommittedMembers(3, 1)
		require.NoError(t, err)
		require.Equal(t, map[uint64]Target{1: "a"}, m.Voting)
	})
}

// Leadership goes only to a follower that was heard lately and can write. Of a pulse and a
// heartbeat response the later one counts, and in doubt the response, which alone can say "unfit".
func TestSilenceGoesByTheLatestSignOfLife(t *testing.T) {
	const tick = time.Second
	for name, tc := range map[string]struct {
		answered, want time.Duration
		fit            bool
	}{
		"response after the pulse":  {tick, tick, false},
		"perhaps in the same tick":  {4 * tick, 4 * tick, false},
		"response before the pulse": {4*tick + 1, 3 * tick, true},
	} {
		t.Run(name, func(t *testing.T) {
			group := sleepingGroup(t)
			group[1].mute = true
			group.run(3)
			g, c := newTestGuard()
			g.hear(7, 2, true)
			c.sleep(tc.answered)

			silence, fit := (&Host{o: Options{Tick: tick}, guard: g, sleepers: group[0].host}).Silence(7, 2)
			require.Equal(t, tc.want, silence)
			require.Equal(t, tc.fit, fit)
		})
	}
}
