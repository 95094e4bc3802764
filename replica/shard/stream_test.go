package shard

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// streamOf encodes files whose content is "x" by the layout in stream.go, without its code.
func streamOf(announced int, names ...string) []byte {
	b := []byte("ARSN\x01\x00\x00\x00")
	for _, name := range names {
		file := fmt.Appendf(nil, "\x01%c\x00\x00\x00\x00\x00\x00\x00\x01%sx", len(name), name)
		b = binary.BigEndian.AppendUint32(append(b, file...), crc32.Checksum(file, crc32.MakeTable(crc32.Castagnoli)))
	}
	return append(b, 0xff, 0, 0, 0, byte(announced), 0, 0, 0, 0, 0, 0, 0, byte(announced))
}

func TestStreamHasTheDocumentedLayout(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "db")
	require.NoError(t, readStream(iotest.OneByteReader(bytes.NewReader(streamOf(2, "b", "a"))), dir, never))
	var again bytes.Buffer
	require.NoError(t, writeStream(&again, dir, always, anyFile))
	require.Equal(t, streamOf(2, "a", "b"), again.Bytes())

	for n := range again.Len() {
		require.ErrorIs(t, writeStream(&shortWriter{n}, dir, always, anyFile), errInjected, "the receiver goes after %d bytes", n)
	}
}

// shortWriter fails the one write that goes beyond so many bytes.
type shortWriter struct{ left int }

func (w *shortWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left < 0 && w.left+len(b) >= 0 {
		return 0, errInjected
	}
	return len(b), nil
}

// Random damage does not get this far, because the checksums are right.
func TestWellFormedStreamsThatAreRefused(t *testing.T) {
	for name, stream := range map[string][]byte{
		"a file is missing":   streamOf(2, "a"),
		"a file comes twice":  streamOf(2, "a", "a"),
		"leads upwards":       streamOf(1, "../"+currentFile),
		"leads upwards later": streamOf(1, "a/../../"+currentFile),
		"no name":             streamOf(1, ""),
	} {
		dir := t.TempDir()
		require.Error(t, readStream(bytes.NewReader(stream), filepath.Join(dir, "db"), never), name)
		require.NoFileExists(t, filepath.Join(dir, currentFile), name)
	}
}

func anyFile(string) error { return nil }
