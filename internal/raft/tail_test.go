package raft

import (
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/ports"
)

// Of several old copies of a replica, the one whose log ends with the highest term and index is recovered.
func TestEndOfLog(t *testing.T) {
	h, err := Open(testOptions(t, t.TempDir(), ports.Address(t)))
	require.NoError(t, err)
	defer h.Close()
	after := func(u raftpb.Update) End {
		u.ShardID, u.ReplicaID = 7, 1
		require.NoError(t, h.wal.Load().SaveRaftState([]raftpb.Update{u}, 1))
		end, err := h.End(7, 1)
		require.NoError(t, err)
		return end
	}
	require.Zero(t, after(raftpb.Update{}))
	require.Equal(t, End{Term: 3, Index: 2}, after(raftpb.Update{
		State: raftpb.State{Term: 9}, EntriesToSave: []raftpb.Entry{{Term: 2, Index: 1}, {Term: 3, Index: 2}},
	}), "terms in which it only voted do not count")
	require.Equal(t, End{Term: 10, Index: 500}, after(raftpb.Update{
		State: raftpb.State{Term: 11, Commit: 500}, Snapshot: raftpb.Snapshot{Term: 10, Index: 500},
	}), "a snapshot stands for its last entry")
	require.Equal(t, End{Term: 11, Index: 501}, after(raftpb.Update{EntriesToSave: []raftpb.Entry{{Term: 11, Index: 501}}}))
	require.Equal(t, End{Term: 12, Index: 503, Command: []byte("c"), CommandIndex: 502}, after(raftpb.Update{
		EntriesToSave: []raftpb.Entry{{Term: 11, Index: 502, Cmd: []byte("c")}, {Term: 12, Index: 503}},
	}))
}
