package rocks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

func TestALongHashKeyDoesNotFillTheIndex(t *testing.T) {
	const records = 128
	keyOf := func(i int) []byte {
		return key.AppendStored(nil, []byte(strings.Repeat("k", 60_000)), fmt.Append(nil, i))
	}
	o := newOpener(t, DefaultConfig())
	s := open(t, o, t.TempDir())
	var b engine.Batch
	for i := range records {
		b.Put(keyOf(i), fmt.Append(nil, i))
	}
	require.NoError(t, s.Apply(&b))
	require.NoError(t, s.Flush())
	for i := range records {
		value, _, err := s.Get(keyOf(i), nil)
		require.NoError(t, err)
		require.Equal(t, fmt.Append(nil, i), value)
	}
	usage := o.Usage()
	require.Less(t, usage.PinnedBytes, usage.MemtableBytes+uint64(b.Size()/4))
}

func TestALargeBatchWaitsForItsFlushOnlyBeyondTheBudget(t *testing.T) {
	var b engine.Batch
	b.Put([]byte("k"), make([]byte, largeBatchBytes))
	for budget, tables := range map[uint64]uint64{largeBatchBytes / 2: 1, largeBatchBytes * 4: 0} {
		c := DefaultConfig()
		c.MemtablesBytes = budget
		s := open(t, newOpener(t, c), t.TempDir())
		require.NoError(t, s.Apply(&b))
		require.Equal(t, tables, s.Stats().TableFiles, "with a budget of %d", budget)
	}
}
