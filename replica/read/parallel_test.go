package read

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

func TestPanicOfAParallelFilterReachesItsWalk(t *testing.T) {
	w := new(walk)
	w.source, w.passes = &w.single, 1
	w.single.scratch = new(scratch)
	w.matches = func(_, _ []byte, _ uint32) bool { panic("bug") }
	stored := key.AppendStored(nil, []byte("h"), nil)
	row := record.Append(nil, record.Header{}, bytes.Repeat([]byte("v"), shareBytes))
	for range 16 {
		w.single.page.Append(stored, row)
		w.batch = append(w.batch, candidate{stored: stored, row: row, shard: &w.home})
	}
	defer func() {
		relayed, ok := recover().(*panics.Panic)
		require.True(t, ok)
		require.Equal(t, "bug", relayed.Value)
	}()
	w.matchAhead(0)
}
