package logread

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

func TestEachSelectsAndDescribesEntries(t *testing.T) {
	dir := t.TempDir()
	require.ErrorContains(t, Each(dir, 0, 0, nil), "holds no raft log")
	s, err := wal.Open(wal.Options{Dir: filepath.Join(dir, "host", "1", "log")})
	require.NoError(t, err)
	require.NoError(t, s.SaveRaftState([]proto.Update{
		{ShardID: 9, ReplicaID: 1, EntriesToSave: []proto.Entry{{Index: 1, Term: 2}, {Index: 2, Term: 2, Kind: proto.EntryCommand, Cmd: []byte("put")}}},
		{ShardID: 7, ReplicaID: 3, EntriesToSave: []proto.Entry{{Index: 1, Term: 1, Kind: proto.EntryChange, Cmd: []byte("x")}}},
	}))
	require.NoError(t, s.Close())
	require.NoError(t, os.Symlink("host", filepath.Join(dir, "machine")), "as in a directory of an earlier release; it must not be read twice")

	all := []Entry{{7, 3, 1, 1, "membership", nil}, {9, 1, 1, 2, "empty", nil}, {9, 1, 2, 2, "command", []byte("put")}}
	for _, tc := range []struct {
		group, from uint64
		stop        error
		want        []Entry
	}{{0, 0, nil, all}, {9, 0, nil, all[1:]}, {0, 2, nil, all[2:]}, {8, 0, nil, nil}, {0, 0, io.EOF, all[:1]}} {
		var got []Entry
		require.ErrorIs(t, Each(dir, tc.group, tc.from, func(e Entry) error {
			got = append(got, e)
			return tc.stop
		}), tc.stop)
		require.Equal(t, tc.want, got)
	}
}
