package rocks

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// keysIn lists the keys that o selects.
func keysIn(t *testing.T, s *store, o engine.IterOptions) (keys []string) {
	it, err := s.NewIter(o)
	require.NoError(t, err)
	defer it.Close()
	clear(o.Lower) // the bounds belong to the caller again
	clear(o.Upper)
	require.NoError(t, each(it, func(k, _ []byte) error {
		keys = append(keys, string(k))
		return nil
	}))
	return keys
}

func TestValuesAroundTheSizeOfTheirBuffer(t *testing.T) {
	s, k := open(t, newOpener(t, DefaultConfig()), t.TempDir()), []byte("k")
	for _, room := range []int{valueGuess, getRoom, firstRoomBytes - len(k)} {
		for size := room - 1; size <= room+1; size++ {
			var b engine.Batch
			want := bytes.Repeat([]byte{byte(size) | 1}, size)
			b.Put(k, want)
			require.NoError(t, s.Apply(&b))

			buf := make([]byte, room+1)
			got, _, err := s.Get(k, buf[:0:room])
			require.NoError(t, err)
			require.True(t, bytes.Equal(want, got), size)
			require.Zero(t, buf[room], "C wrote beyond the capacity")

			var many, page engine.Page
			require.NoError(t, s.MultiGet([][]byte{k}, &many))
			require.True(t, bytes.Equal(want, many.Value(0)), size)

			it, err := s.NewIter(engine.IterOptions{})
			require.NoError(t, err)
			require.NoError(t, it.Next(1, math.MaxInt, &page))
			it.Close()
			require.True(t, bytes.Equal(want, page.Value(0)), size)
		}
	}
}

// MaxLookup bounds what several keys may fetch together. A single value is read whatever its size,
// from the memtable and from a table.
func TestOneKeyIsNeverTooMuch(t *testing.T) {
	s, k := open(t, newOpener(t, DefaultConfig()), t.TempDir()), []byte("k")
	var b engine.Batch
	b.Put(k, make([]byte, engine.MaxLookup+1))
	require.NoError(t, s.Apply(&b))

	var page engine.Page
	for range 2 {
		require.NoError(t, s.MultiGet([][]byte{k}, &page))
		require.Equal(t, engine.MaxLookup+1, len(page.Value(0)))
		require.NoError(t, s.Flush())
	}
}

func TestSizeOfARange(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	fill(t, s, 10_000, 0) // the keys begin with the bytes 0 to 99
	require.NoError(t, s.Flush())
	total := float64(s.Stats().SizeBytes)
	for _, tc := range []struct {
		from, to byte
		share    float64
	}{{0, 100, 1}, {0, 25, 0.25}, {50, 200, 0.5}, {100, 200, 0}, {50, 50, 0}, {75, 25, 0}} {
		require.InDelta(t, tc.share, float64(s.SizeOf([]byte{tc.from}, []byte{tc.to}))/total, 0.15, "%+v", tc)
	}
}

// The maintainer and the host make these calls without knowing whether the database is still open.
func TestClosedDatabaseIsNotTouched(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	fill(t, s, 10, 0)
	require.NoError(t, s.Close())
	s.c = nil // so that a call into C crashes for certain
	s.Purge(key.AllSlots)
	s.flushIfDue(new(unflushed), time.Now())
	s.compactor.work()
	require.Zero(t, s.SizeOf(nil, engine.InternalPrefix))
	require.Zero(t, s.activeBytes())
	require.ErrorIs(t, s.Ingest([]string{tableOf(t, "a")}), engine.ErrClosed)
}
