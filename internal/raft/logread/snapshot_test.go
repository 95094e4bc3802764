package logread

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/snapfile"
)

func TestSnapshotsAreVerified(t *testing.T) {
	check := func(name string, content []byte) error {
		root := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(root, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), content, 0o600))
		return CheckSnapshots(root)
	}
	former := make([]byte, 1024+100)
	former = binary.BigEndian.AppendUint32(former, crc32.ChecksumIEEE(former[1024:]))
	former = append(binary.LittleEndian.AppendUint64(former, 104), "8 bytes."...)
	state := snapfile.EncodeState(26, make([]byte, 100))
	for name, sound := range map[string][]byte{
		"snapshot-1A/snapshot-1A.gbsnap": former, "snapshots/1-1.26.gbsnap": former, "snapshots/1-1.state": state, "snapshots/1-1.26.staged": state,
	} {
		require.NoError(t, check(name, sound))
		require.ErrorContains(t, check(name, sound[:len(sound)-1]), name)
		damaged := append([]byte(nil), sound...)
		damaged[len(sound)-50] ^= 1
		require.ErrorContains(t, check(name, damaged), name)
	}
	for _, unfinished := range []string{"snapshot-1A-1.generating/snapshot-1A.gbsnap", "snapshots/1-1.state.tmp"} {
		require.NoError(t, check(unfinished, nil))
	}
}
