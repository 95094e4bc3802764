package logread

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSnapshotsAreVerified(t *testing.T) {
	sound := make([]byte, snapshotHeaderBytes)
	for _, size := range []int{2 << 20, 100} {
		block := bytes.Repeat([]byte{7}, size)
		sound = binary.BigEndian.AppendUint32(append(sound, block...), crc32.ChecksumIEEE(block))
	}
	sound = binary.LittleEndian.AppendUint64(sound, uint64(len(sound)-snapshotHeaderBytes))
	sound = append(sound, "8 bytes."...)
	check := func(dir string, content []byte) error {
		root := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(root, dir), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, dir, "snapshot-1A.gbsnap"), content, 0o600))
		return CheckSnapshots(root)
	}
	require.NoError(t, check("snapshot-1A", sound))
	for _, at := range []int{snapshotHeaderBytes, len(sound) - 50, len(sound) - snapshotTailBytes - 1, len(sound) - snapshotTailBytes} {
		damaged := bytes.Clone(sound)
		damaged[at] ^= 1
		require.ErrorContains(t, check("snapshot-1A", damaged), "snapshot-1A.gbsnap", "byte %d", at)
	}
	for _, size := range []int{0, snapshotHeaderBytes, len(sound) - 1} {
		require.Error(t, check("snapshot-1A", sound[:size]), "%d bytes", size)
	}
	require.NoError(t, check("snapshot-1A-1.generating", nil))
}
