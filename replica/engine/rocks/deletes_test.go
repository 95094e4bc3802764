package rocks

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// Until they are compacted, each range read steps over all of them.
func TestManyDeletesAreCompactedWithoutFurtherWrites(t *testing.T) {
	const rows = 40_000
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	fill(t, s, rows, 0)
	require.NoError(t, s.Flush())
	var b engine.Batch
	for i := 1; i < rows; i++ {
		b.Delete(fillKey(i))
	}
	require.NoError(t, s.Apply(&b))
	s.flushDeletes()
	require.Eventually(t, func() bool {
		stats := s.Stats()
		return stats.MemtableKeys == 0 && stats.SizeBytes < 4<<10
	}, time.Minute, time.Millisecond)
	require.Len(t, keysIn(t, s, engine.IterOptions{}), 1)

	require.NoError(t, s.Apply(putsOf("few")))
	s.flushDeletes()
	require.EqualValues(t, 1, s.Stats().MemtableKeys)
}
