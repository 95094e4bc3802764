package rocks

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

func TestIteratorsReportLongRunsOfDeletes(t *testing.T) {
	const rows, deleted = 1000, 50
	s := openScaled(t)
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	keyOf := func(n int) []byte { return fmt.Appendf(nil, "\x12\x34\x00\x01h%04d", n) }
	passed := func() int {
		it, err := s.NewIter(engine.IterOptions{Upper: engine.InternalPrefix})
		require.NoError(t, err)
		defer it.Close()
		var p engine.Page
		require.NoError(t, it.Next(1, 1<<10, &p))
		return p.Passed.Entries
	}
	var b engine.Batch
	for n := range rows {
		b.Put(keyOf(n), nil)
	}
	commit(t, s, &b)
	require.Zero(t, passed())

	for n := range deleted {
		b.Delete(keyOf(n))
	}
	require.NoError(t, s.Apply(&b))
	require.GreaterOrEqual(t, passed(), deleted, "in the memtable")
	require.NoError(t, s.Close())
	s = open(t, s.opener, s.dir)
	settle(t, s)
	require.GreaterOrEqual(t, passed(), deleted, "in a table")
}
