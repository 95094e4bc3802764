package rocks

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// Until they are compacted, each range read steps over all of them.
func TestManyDeletesAreCompactedWithoutFurtherWrites(t *testing.T) {
	skip.IfShort(t)
	t.Run("records on disk", func(t *testing.T) { testManyDeletes(t, true) })
	t.Run("records in the memtable", func(t *testing.T) { testManyDeletes(t, false) })
}

func testManyDeletes(t *testing.T, flushed bool) {
	const rows = 40_000
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	fill(t, s, rows, 0)
	if flushed {
		require.NoError(t, s.Flush())
	}
	var b engine.Batch
	b.Put(engine.InternalPrefix, nil) // as each batch of a shard has its bookkeeping
	for i := 1; i < rows; i++ {
		b.Delete(fillKey(i))
	}
	require.NoError(t, s.Apply(&b))
	s.flushIfDue(new(unflushed), time.Now())
	require.Eventually(t, func() bool {
		stats := s.Stats()
		return stats.MemtableKeys == 0 && stats.SizeBytes < 4<<10
	}, time.Minute, time.Millisecond)
	require.Len(t, keysIn(t, s, engine.IterOptions{Upper: bytes.Clone(engine.InternalPrefix)}), 1)

	require.NoError(t, s.Apply(putsOf("few")))
	s.flushIfDue(new(unflushed), time.Now())
	require.EqualValues(t, 1, s.Stats().MemtableKeys)
}
