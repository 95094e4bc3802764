package rocks

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// crowded is a database of about 12 MB on a file system of its own, in tables of 1 MB: some in the last
// level, and as many in level 0, each of which overlaps all others. Its deletes are in the memtable.
type crowded struct {
	*store
	rows map[string]string
}

func newCrowded(t *testing.T, deleted func(row int) bool) *crowded {
	dir := smallDisk(t, "64m")
	cfg := DefaultConfig()
	cfg.TableBytes = 1 << 20
	c := &crowded{open(t, newOpener(t, cfg), filepath.Join(dir, "db")), map[string]string{}}
	require.NoError(t, c.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	const rows, perTable = 3000, 250
	noise := rand.NewChaCha8([32]byte{})
	var b engine.Batch
	for i := range rows {
		value := make([]byte, 4000)
		_, _ = noise.Read(value)
		k := fillKey(i % (rows - 2*perTable)) // the last tables overwrite the first
		b.Put(k, value)
		c.rows[string(k)] = string(value)
		if (i+1)%perTable == 0 {
			require.NoError(t, c.Apply(&b))
			require.NoError(t, c.Flush())
			b.Reset()
		}
		if i+1 == rows/2 {
			require.NoError(t, c.Compact(t.Context(), engine.CompactOptions{}))
		}
	}
	for i := range rows {
		if deleted(i) {
			b.Delete(fillKey(i))
			delete(c.rows, string(fillKey(i)))
		}
	}
	b.DeleteRange(engine.LogPrefix, append(engine.LogPrefix[:len(engine.LogPrefix):len(engine.LogPrefix)], 0xff))
	require.NoError(t, c.Apply(&b))
	return c
}

// leave lets compactions take so many bytes more than the database has now.
func (c *crowded) leave(t *testing.T, room int64) {
	_, free, err := fsys.Space(c.dir)
	require.NoError(t, err)
	c.opener.KeepFree(free - room)
}

func (c *crowded) requireWhole(t *testing.T) {
	require.NoError(t, (&layered{rows: c.rows}).scan(t, c.store, engine.IterOptions{}, "after the compaction"))
	require.NoError(t, c.Stats().BackgroundError)
}

func TestGradualCompactionNeedsRoomForOneTable(t *testing.T) {
	skip.IfShort(t)
	c := newCrowded(t, func(row int) bool { return row%3 == 0 })
	c.leave(t, 1800<<10)
	require.ErrorIs(t, c.Compact(t.Context(), engine.CompactOptions{}), engine.ErrNoSpace)
	c.requireWhole(t)
	require.NoError(t, c.Compact(t.Context(), engine.CompactOptions{Gradual: true}))
	c.requireWhole(t)
	require.Less(t, int(c.Stats().SizeBytes), len(c.rows)*4400)
}

func TestCompactionWithoutRoomLeavesTheDatabaseAtWork(t *testing.T) {
	skip.IfShort(t)
	c := newCrowded(t, func(row int) bool { return row%3 == 0 })
	c.leave(t, 0)
	require.ErrorIs(t, c.Compact(t.Context(), engine.CompactOptions{Gradual: true}), engine.ErrNoSpace)
	c.requireWhole(t)

	// Flushes may use the reserve, and what is all deleted needs next to no room.
	var b engine.Batch
	for k := range c.rows {
		b.Delete([]byte(k))
	}
	clear(c.rows)
	require.NoError(t, c.Apply(&b))
	require.NoError(t, c.Flush())
	c.leave(t, 100<<10)
	require.NoError(t, c.Compact(t.Context(), engine.CompactOptions{Gradual: true}))
	c.requireWhole(t)
	require.Less(t, int(c.Stats().SizeBytes), 10<<10)
}

func TestFailedCompactionCountsNothingAsDropped(t *testing.T) {
	skip.IfShort(t)
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	fill(t, s, 20_000, 0)
	require.NoError(t, s.Flush())
	s.opener.KeepFree(math.MaxInt64)
	s.Purge(key.Slots{From: 0x1000, To: 0x2900})
	for _, gradual := range []bool{false, true} {
		require.ErrorIs(t, s.Compact(t.Context(), engine.CompactOptions{Gradual: gradual}), engine.ErrNoSpace)
		require.Zero(t, s.Stats().FilterDropped)
	}
	s.opener.KeepFree(0)
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	require.EqualValues(t, 15_000, s.Stats().FilterDropped)
}
