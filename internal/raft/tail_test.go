package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/ports"
)

// Of several old copies of a replica, the one whose log ends with the highest term and index is recovered.
func TestEndOfLog(t *testing.T) {
	h, err := Open(testOptions(t, t.TempDir(), ports.Address(t)))
	require.NoError(t, err)
	defer h.Close()
	after := func(u proto.Update) End {
		u.ShardID, u.ReplicaID = 7, 1
		require.NoError(t, h.wal.SaveRaftState([]proto.Update{u}))
		end, err := h.End(7, 1)
		require.NoError(t, err)
		return end
	}
	require.Zero(t, after(proto.Update{}))
	require.Equal(t, End{Term: 3, Index: 2}, after(proto.Update{
		State: proto.State{Term: 9}, EntriesToSave: []proto.Entry{{Term: 2, Index: 1}, {Term: 3, Index: 2}},
	}), "terms in which it only voted do not count")
	require.Equal(t, End{Term: 10, Index: 500}, after(proto.Update{
		State: proto.State{Term: 11, Commit: 500}, Snapshot: proto.Snapshot{Term: 10, Index: 500},
	}), "a snapshot stands for its last entry")
	require.Equal(t, End{Term: 11, Index: 501}, after(proto.Update{EntriesToSave: []proto.Entry{{Term: 11, Index: 501}}}))
	require.Equal(t, End{Term: 12, Index: 503, Command: []byte("c"), CommandIndex: 502}, after(proto.Update{
		EntriesToSave: []proto.Entry{{Term: 11, Index: 502, Kind: proto.EntryCommand, Cmd: []byte("c")}, {Term: 12, Index: 503}},
	}))
}

func TestLogOfAReplicaThatDoesNotRun(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	o.SyncInterval = time.Hour
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { _ = h.Close() }()
	add := func(t *testing.T, shard uint64, e proto.Entry) {
		last, _ := h.LogEnd(shard, 1)
		e.Index, e.Term = last+1, 4
		require.NoError(t, h.wal.SaveRaftState([]proto.Update{{ShardID: shard, ReplicaID: 1, State: proto.State{Term: 4}, EntriesToSave: []proto.Entry{e}}}))
	}

	// The meta servers take a node whose position has gone back for a restored copy.
	t.Run("the position counts only what is synced", func(t *testing.T) {
		add(t, 1, proto.Entry{}) // synced for its term
		before := h.LogPosition()
		add(t, 1, proto.Entry{})
		require.Equal(t, before, h.LogPosition())
		h.SyncLog()
		require.Greater(t, h.LogPosition(), before)
	})
	t.Run("the last command is found behind some elections", func(t *testing.T) {
		add(t, 2, proto.Entry{Kind: proto.EntryCommand, Cmd: []byte("older")})
		add(t, 2, proto.Entry{Kind: proto.EntryCommand, Cmd: []byte("last")})
		for _, want := range append(slices.Repeat([]string{"last"}, tailEntries), "") {
			end, err := h.End(2, 1)
			require.NoError(t, err)
			require.Equal(t, want, string(end.Command))
			add(t, 2, proto.Entry{})
		}
	})
	t.Run("a forced commit includes the last change of members", func(t *testing.T) {
		require.NoError(t, h.wal.SaveBootstrapInfo(3, 1, proto.Bootstrap{Join: true}))
		add(t, 3, proto.FoundingEntries(map[uint64]Target{1: "a"})[0])
		require.NoError(t, h.CommitAll(3, 1))
		m, err := h.CommittedMembers(3, 1)
		require.NoError(t, err)
		require.Equal(t, map[uint64]Target{1: "a"}, m.Voting)
	})
	t.Run("an unknown replica leaves no trace", func(t *testing.T) {
		require.NoError(t, h.CommitAll(4, 1))
		require.NoError(t, h.RemoveData(t.Context(), 4, 1))
		_, known := h.LogEnd(4, 1)
		require.False(t, known)
		require.False(t, h.wasRemoved(proto.ID{ShardID: 4, ReplicaID: 1}))
	})
}
