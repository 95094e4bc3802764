package rocks

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

// An empty database is compacted faster than a callback of the context can run.
func TestCancelledCompactionDoesNotBegin(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 {
		require.ErrorIs(t, s.Compact(ctx, engine.CompactOptions{}), context.Canceled)
	}
}

// Otherwise each compaction of new records would rewrite the change feed.
func TestChangesGetFilesOfTheirOwn(t *testing.T) {
	for prefix, files := range map[string]uint64{string(engine.IndexPrefix): 1, string(engine.LogPrefix): 2} {
		s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
		require.NoError(t, s.Apply(putsOf("record", prefix+"row")))
		require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
		require.Equal(t, files, s.Stats().TableFiles, "%q", prefix)
	}
}

func TestLastLevelIsRewrittenUnlessSkipped(t *testing.T) {
	for bottom, dropped := range map[setting.Bottom]uint64{setting.BottomOnce: 10, setting.BottomForce: 10, setting.BottomSkip: 0} {
		s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
		fill(t, s, 10, 100)
		require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
		s.SetClock(101)
		require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{Bottom: bottom}))
		require.Equal(t, dropped, s.Stats().FilterDropped, bottom)
	}
}

func TestExpiredRecordDoesNotUncoverAnOlderOne(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	s.SetClock(101)
	for _, expire := range []uint32{0, 100} {
		fill(t, s, 10, expire)
		require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	}
	require.Empty(t, keysIn(t, s, engine.IterOptions{}))
}

func TestEachDatabaseHasItsOwnClockAndSlots(t *testing.T) {
	o := newOpener(t, DefaultConfig())
	s, other := open(t, o, t.TempDir()), open(t, o, t.TempDir())
	other.SetClock(101)
	other.Purge(key.Slots{To: 1})
	fill(t, s, 10, 100)
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	require.Len(t, keysIn(t, s, engine.IterOptions{}), 10)
}

func TestReplacedTablesAreHeldUntilTheirIteratorCloses(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	fill(t, s, 10, 100)
	require.NoError(t, s.Flush())
	it, err := s.NewIter(engine.IterOptions{})
	require.NoError(t, err)
	before := s.Stats()
	require.Zero(t, before.HeldBytes)
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{Bottom: setting.BottomForce}))
	require.Equal(t, before.SizeBytes, s.Stats().HeldBytes)
	it.Close()
	require.Zero(t, s.Stats().HeldBytes)
}

// tableBytesIn is the size of the table files in a directory, whether or not the database knows them.
func tableBytesIn(dir string) (bytes uint64) {
	for _, path := range durable.Glob(dir, "*.sst") {
		if info, err := os.Stat(path); err == nil { // otherwise it has just been deleted
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

func awaitOnlyLiveTables(t *testing.T, s *store) {
	t.Helper()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		require.Equal(t, int(s.Stats().SizeBytes), int(tableBytesIn(s.dir)))
	}, 20*time.Second, time.Millisecond)
}

// compactUntilOutput cancels a compaction once it has written something. It returns nil if that came too late.
func compactUntilOutput(ctx context.Context, s *store, o engine.CompactOptions) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before := tableBytesIn(s.dir)
	watcher.Go(func() {
		defer cancel()
		for ctx.Err() == nil && tableBytesIn(s.dir) <= before {
			time.Sleep(100 * time.Microsecond)
		}
	})
	return s.Compact(ctx, o)
}

func TestCancelledCompactionLeavesNoOutput(t *testing.T) {
	for _, gradual := range []bool{false, true} {
		cfg := DefaultConfig()
		cfg.TableBytes = 64 << 10
		s := open(t, newOpener(t, cfg), t.TempDir())
		require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
		var err error
		for err == nil {
			fill(t, s, 50_000, 0)
			require.NoError(t, s.Flush())
			err = compactUntilOutput(t.Context(), s, engine.CompactOptions{Gradual: gradual})
		}
		require.ErrorIs(t, err, context.Canceled)
		awaitOnlyLiveTables(t, s)
	}
}

// A job that fails cannot delete its output while an older job runs, which might own those files.
func TestAbandonedOutputGoesWhenAnotherJobEnds(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "000001.sst"), []byte("unfinished"), 0o600))
	fill(t, s, 10, 0)
	require.NoError(t, s.Flush())
	awaitOnlyLiveTables(t, s)
}

func TestCompactionAwaitsTheSnapshotsThatSeeDeletedRecords(t *testing.T) {
	for _, gradual := range []bool{false, true} {
		s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
		require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
		fill(t, s, 5000, 0)
		require.NoError(t, s.Flush())
		before := s.Stats().SizeBytes
		older, err := s.NewSnapshot(engine.SnapshotOptions{})
		require.NoError(t, err)
		var b engine.Batch
		b.DeleteRange(key.AllSlots.Bounds())
		require.NoError(t, s.Apply(&b))
		newer, err := s.NewSnapshot(engine.SnapshotOptions{})
		require.NoError(t, err)

		o := engine.CompactOptions{Gradual: gradual}
		require.NoError(t, s.Compact(t.Context(), o))
		require.Greater(t, s.Stats().SizeBytes, before/2, "the snapshot keeps the records")

		o.AwaitSnapshots = true
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		require.ErrorIs(t, s.Compact(ctx, o), context.DeadlineExceeded)
		cancel()

		time.AfterFunc(50*time.Millisecond, older.Close)
		ctx, cancel = context.WithTimeout(t.Context(), 25*time.Second)
		require.NoError(t, s.Compact(ctx, o), "the newer snapshot is not awaited")
		cancel()
		require.Less(t, s.Stats().SizeBytes, before/10)
		newer.Close()
	}
}
