package wal

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSegmentsDoubleUpToTheirLimit(t *testing.T) {
	for seq, megabytes := range map[uint64]int64{1: 4, 2: 8, 4: 32, 5: 64, 6: 64, 64: 64, 1 << 40: 64} {
		require.Equal(t, megabytes<<20, new(Store).segmentSize(seq), "segment %d", seq)
	}
}

func TestSparesAreFewAndNeedNoSpace(t *testing.T) {
	d := newMemDisk()
	s, err := openTiny(d)
	require.NoError(t, err)
	for i := uint64(1); s.cur.seq < maxSpares+4; i++ {
		save(t, s, putOf(1, i, 1, 1000))
	}
	remove(t, s, 1)
	require.NoError(t, s.tidy())
	require.Len(t, d.names, maxSpares+2, "beside the manifest and the segment in use")

	d.space, d.zeros = 0, 0
	for range maxSpares {
		nextSegment(t, s)
	}
	require.Zero(t, d.zeros)
	require.Empty(t, openUnkept(t, d.clone()).replicas, "the old records in the spares do not count")
}

func TestSpareOfAnotherSizeGivesUpItsSpace(t *testing.T) {
	d := newMemDisk()
	s := openUnkept(t, d)
	d.put(sparePrefix+"1", make([]byte, smallSegment))
	d.space = 0
	nextSegment(t, s)
	require.NotContains(t, d.names, sparePrefix+"1")
}

func TestFileSystemThatCannotReserveGetsZeros(t *testing.T) {
	d := &hookedDisk{newMemDisk(), func(op string) error { return map[string]error{"reserve": errors.ErrUnsupported}[op] }}
	s, err := openTiny(d)
	require.NoError(t, err)
	s.meanWrite = bulkyWrite
	_, err = s.makeSegment(2, tinySegment)
	require.NoError(t, err)
	require.Len(t, d.names[segmentName(2)].durable, tinySegment)
}

// countingFile counts the bytes written to it, and calls written after each write.
type countingFile struct {
	file
	bytes   int
	written func()
}

func (*countingFile) Reserve(int64) error { return nil }

func (*countingFile) Sync() error { return nil }

func (f *countingFile) WriteAt(p []byte, _ int64) (int, error) {
	f.bytes += len(p)
	f.written()
	return len(p), nil
}

func TestZeroingEndsWhenAWriterWaitsForTheSegment(t *testing.T) {
	var s Store
	f := &countingFile{written: func() {}}
	require.NoError(t, s.provide(f, maxSegmentBytes))
	require.Equal(t, maxSegmentBytes, f.bytes)

	f = &countingFile{written: func() { s.want = 1 }}
	require.NoError(t, s.provide(f, maxSegmentBytes))
	require.Equal(t, 1<<20, f.bytes)
}
