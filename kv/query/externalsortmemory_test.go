package query

import (
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

type fileSpool struct{ *os.File }

func newFileSpool(t testing.TB) fileSpool {
	f, err := os.Create(filepath.Join(t.TempDir(), "spool"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	return fileSpool{f}
}

func (s fileSpool) Reader() *io.SectionReader {
	size, _ := s.Seek(0, io.SeekCurrent) // cannot fail
	return io.NewSectionReader(s, 0, size)
}

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestExternalSortKeepsNoLargeValueOfAStoredRunInMemory(t *testing.T) {
	const runs, size = 20, 2 << 20
	b, value := &ExternalSort{Spool: newFileSpool(t), Memory: 1}, make([]byte, size)
	b.reset(expr.Span{}, false)
	before := liveBytes()
	for i := range byte(runs) {
		require.NoError(t, b.add([]kv.Row{{Key: []byte{i}, Record: kv.Record{Value: value}}}))
	}
	b.complete("")
	require.Less(t, liveBytes()-before, runs*size/4)
	for i := range byte(runs) {
		row, err := b.next()
		require.NoError(t, err)
		require.Equal(t, []byte{i}, row.Key)
		require.Len(t, row.Value, size)
	}
}

func BenchmarkExternalSort(b *testing.B) {
	const replies, rows = 200, 5000
	for b.Loop() {
		sorter := &ExternalSort{Spool: newFileSpool(b)}
		sorter.reset(expr.Span{}, false)
		for reply := range replies {
			var encoded []byte
			record, key := kv.Record{Value: make([]byte, 100), Version: 1 << 20, WriteTimeMS: 1 << 40}, make([]byte, 30)
			for i := range rows {
				binary.BigEndian.PutUint64(key, uint64(i*replies+(reply*7+i*i)%replies))
				encoded = kv.RowEncoder{}.AppendRecord(encoded, key, &record)
			}
			decoded, err := kv.DecodeRows(make([]kv.Row, 0, rows), encoded)
			require.NoError(b, err)
			require.NoError(b, sorter.add(decoded))
		}
		sorter.complete("")
		for range replies * rows {
			if _, err := sorter.next(); err != nil {
				b.Fatal(err)
			}
		}
	}
}
