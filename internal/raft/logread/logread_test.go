package logread

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/wal"
)

func TestEachSelectsAndDescribesEntries(t *testing.T) {
	dir := t.TempDir()
	require.ErrorContains(t, Each(dir, 0, 0, nil), "holds no raft log")
	s, err := wal.Open(wal.Options{Dir: filepath.Join(dir, "host", "1", "log")})
	require.NoError(t, err)
	require.NoError(t, s.SaveRaftState([]raftpb.Update{
		{ShardID: 9, ReplicaID: 1, EntriesToSave: []raftpb.Entry{{Index: 1, Term: 2}, {Index: 2, Term: 2, Type: raftpb.EncodedEntry, Cmd: []byte("\x00put")}}},
		{ShardID: 7, ReplicaID: 3, EntriesToSave: []raftpb.Entry{{Index: 1, Term: 1, Type: raftpb.ConfigChangeEntry, Cmd: []byte("x")}}},
	}, 1))
	require.NoError(t, s.Close())
	require.NoError(t, os.Symlink("host", filepath.Join(dir, "machine")), "as in a real directory; it must not be read twice")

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

func TestCompressedEntryIsNotPassedOffAsACommand(t *testing.T) {
	_, err := Describe(1, 1, &raftpb.Entry{Type: raftpb.EncodedEntry, Cmd: []byte("\x02put")})
	require.ErrorIs(t, err, errCompressed)
}
