package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

func TestCommitAll(t *testing.T) {
	d := newMemDisk()
	s, err := Open(Options{disk: d})
	require.NoError(t, err)
	entries := []proto.Entry{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}
	began := s.Durable()
	require.NoError(t, s.SaveRaftState([]proto.Update{{ShardID: 1, ReplicaID: 2, State: proto.State{Term: 1, Commit: 1}, EntriesToSave: entries}}))
	require.Greater(t, s.Durable(), began)
	require.NoError(t, s.CommitAll(1, 2))
	end := s.Durable()
	require.NoError(t, s.Close())

	s, err = Open(Options{disk: d})
	require.NoError(t, err)
	defer s.Close()
	require.GreaterOrEqual(t, s.Durable(), end, "positions outlast a restart")
	st, _ := s.Describe(1, 2)
	require.EqualValues(t, 3, st.State.Commit)
}
