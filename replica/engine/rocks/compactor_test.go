package rocks

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// A scaled database has tables of 256 KB instead of 64 MB, and flushes of half a table.
const scaledTable, scaledValue, perFlush = 256 << 10, 1000, 128

func openScaled(t *testing.T) *store {
	c := DefaultConfig()
	c.TableBytes, c.QuietAfter = scaledTable, 0
	return open(t, newOpener(t, c), t.TempDir())
}

// spreadKey gives each number a hash key and a slot of its own.
func spreadKey(n int) []byte {
	h := uint64(n+1) * 0x9e3779b97f4a7c15
	return []byte{byte(h >> 56 % 255), byte(h >> 48), 0, 3, byte(n >> 16), byte(n >> 8), byte(n)}
}

// load writes the records below n, and lets the merges end after each flush.
func load(t *testing.T, s *store, n int, expire uint32) {
	noise, value := rand.NewChaCha8([32]byte{}), make([]byte, scaledValue)
	var b engine.Batch
	for i := range n {
		_, _ = noise.Read(value)
		b.PutHeader(spreadKey(i), record.Header{Expire: expire}, value)
		if b.Len() == perFlush || i == n-1 {
			commit(t, s, &b)
		}
	}
}

func commit(t *testing.T, s *store, b *engine.Batch) {
	require.NoError(t, s.Apply(b))
	require.NoError(t, s.Flush())
	b.Reset()
	settle(t, s)
}

// settle runs the jobs that are due, beside the workers, until there are none.
func settle(t *testing.T, s *store) {
	c := &s.compactor
	for range 1000 {
		c.mu.Lock()
		for len(c.jobs) > 0 {
			c.ended.Wait()
		}
		before, durable := c.begun, c.viewLocked().Clock
		c.mu.Unlock()
		c.work()
		c.mu.Lock()
		rests := c.begun == before && !c.planner.AwaitsClock(c.viewLocked(), s.clock()) && c.viewLocked().Clock == durable
		c.mu.Unlock()
		if rests {
			require.Zero(t, s.opener.failedJobs.Load())
			return
		}
	}
	require.FailNow(t, "the merges do not end")
}

func compacted(o *Opener) (bytes uint64) {
	for _, n := range o.compacted {
		bytes += n.Load()
	}
	return bytes
}

func TestLoadIsCompactedFewTimesAndThenRests(t *testing.T) {
	skip.IfShort(t)
	const records = 165 * perFlush // five tables stay in level 0
	s := openScaled(t)
	load(t, s, records, 0)
	require.Less(t, float64(compacted(s.opener))/float64(s.opener.Usage().FlushedBytes), 4.0)
	require.Positive(t, compacted(s.opener))
	stats := s.Stats()
	require.InEpsilon(t, records, stats.EstimatedRecords, 0.01)
	require.InEpsilon(t, stats.SizeBytes, stats.LiveBytes, 0.01)
	require.Zero(t, stats.ExpiresIn)

	// Neither time nor a restart changes a file, so a backup has nothing to upload.
	files := tablesIn(s.dir)
	require.NoError(t, s.Close())
	s = open(t, s.opener, s.dir)
	s.SetClock(1 << 31)
	settle(t, s)
	require.Equal(t, files, tablesIn(s.dir))

	// Reads pay for fewer runs.
	for i := range records {
		_, found, err := s.Get(spreadKey(i), nil)
		require.True(t, err == nil && found)
	}
	settle(t, s)
	require.Positive(t, s.opener.compacted[lsm.ForReads].Load())
	require.Less(t, s.Stats().Level0Files, uint64(4))
	usage := s.opener.Usage()
	require.Positive(t, usage.CacheMisses)
	require.Greater(t, usage.CacheHits, uint64(records))
}

func TestLevel0IsMergedWhenWritingHasStopped(t *testing.T) {
	c := DefaultConfig()
	c.TableBytes, c.QuietAfter = scaledTable, time.Millisecond
	s := open(t, newOpener(t, c), t.TempDir())
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioPreferWrite}))
	load(t, s, 10*perFlush, 0)
	require.EqualValues(t, 10, s.Stats().Level0Files)
	require.NoError(t, s.Tune(setting.Tuning{}))
	require.Eventually(t, func() bool { return s.Stats().Level0Files == 0 }, time.Minute, 10*time.Millisecond)
}

func TestGarbageIsFoundByTheSummaries(t *testing.T) {
	skip.IfShort(t)
	const records = 30 * perFlush
	for name, tc := range map[string]struct {
		expire uint32
		left   float64 // share of the records
		make   func(*store, *engine.Batch)
	}{
		"expired": {1000, 0, func(s *store, _ *engine.Batch) {
			require.EqualValues(t, 1001, s.Stats().ExpiresIn)
			s.SetClock(1001)
		}},
		"deleted": {0, 0.25, func(_ *store, b *engine.Batch) {
			for i := range records * 3 / 4 {
				b.Delete(spreadKey(i))
			}
		}},
		"deleted by a range": {0, 0.25, func(_ *store, b *engine.Batch) { b.DeleteRange([]byte{0x40}, nil) }},
		"of another shard":   {0, 0.25, func(s *store, _ *engine.Batch) { s.Purge(key.Slots{From: 0x4000, To: 0x8000}) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := openScaled(t)
			load(t, s, records, tc.expire)
			before := float64(s.Stats().SizeBytes)
			var b engine.Batch
			tc.make(s, &b)
			commit(t, s, &b)
			stats := s.Stats()
			require.LessOrEqual(t, float64(stats.SizeBytes), 1.3*tc.left*before+1000)
			require.InDelta(t, tc.left*records, stats.EstimatedRecords, 0.05*records)
		})
	}
}

// A write that has extended a record's life is applied again after a crash, and must find that record.
func TestNoRecordExpiresByATimeThatIsNotDurable(t *testing.T) {
	s := openScaled(t)
	var b engine.Batch
	b.PutHeader(spreadKey(0), record.Header{Expire: 10}, []byte("old"))
	commit(t, s, &b)
	b.PutHeader(spreadKey(0), record.Header{}, []byte("extended"))
	require.NoError(t, s.Apply(&b))
	defer s.compactor.pause()() // first, or a worker may flush for the new time
	s.SetClock(20)

	rewrite := func() {
		_, err := s.merge(t.Context(), &lsm.Job{Inputs: s.listTables(nil, 0), Level: lsm.LastLevel})
		require.NoError(t, err)
	}
	rewrite()
	require.Zero(t, s.Stats().FilterDropped)
	require.EqualValues(t, 1, s.Stats().TableFiles)

	// Any flush makes the time count, also one that nobody waits for.
	b.PutHeader(spreadKey(1), record.Header{Expire: 10}, nil)
	require.NoError(t, s.Apply(&b))
	require.NoError(t, s.flush(false))
	require.Eventually(t, func() bool {
		s.compactor.mu.Lock()
		defer s.compactor.mu.Unlock()
		return s.compactor.viewLocked().Clock == 20
	}, time.Minute, time.Millisecond)
	rewrite()
	require.EqualValues(t, 1, s.Stats().FilterDropped)
}

func TestIngestedTablesExpireToo(t *testing.T) {
	s := openScaled(t)
	var b engine.Batch
	for i := range 200 {
		b.PutHeader([]byte{byte(i), 0, 0, 0}, record.Header{Expire: 5}, spreadKey(i))
	}
	path := filepath.Join(t.TempDir(), "load.sst")
	require.NoError(t, engine.WriteTable(s, path, &b))
	require.NoError(t, s.Ingest([]string{path}))
	s.SetClock(6)
	settle(t, s)
	require.Zero(t, s.Stats().SizeBytes)
}

func TestUnflushedRecordsAreCountedOnce(t *testing.T) {
	s := openScaled(t)
	b := putsOf("a", "b", "a", "c", string(engine.InternalPrefix)+"state")
	b.Delete([]byte("b"))
	require.NoError(t, s.Apply(b))
	require.EqualValues(t, 2, s.Stats().EstimatedRecords)
	commit(t, s, new(engine.Batch))
	require.EqualValues(t, 2, s.Stats().EstimatedRecords)
}

func TestMemtableIsFlushedWhenIdleOrOld(t *testing.T) {
	s, now := openScaled(t), time.Now()
	var u unflushed
	flushedAfter := func(d time.Duration, write bool) bool {
		if now = now.Add(d); write {
			require.NoError(t, s.Apply(putsOf("k")))
		}
		s.flushIfDue(&u, now)
		return u.entries == 0
	}
	require.False(t, flushedAfter(0, true))
	require.False(t, flushedAfter(idleFlush/2, false))
	require.True(t, flushedAfter(idleFlush/2, false))
	require.False(t, flushedAfter(time.Hour, true))
	require.False(t, flushedAfter(oldFlush/2, true))
	require.True(t, flushedAfter(oldFlush/2, true))
}

func TestWritersAreSlowedByDegrees(t *testing.T) {
	s := openScaled(t)
	resume := s.compactor.pause()
	var last uint64
	for files := 1; files <= lsm.OverwhelmedLevel0; files++ {
		require.NoError(t, s.Apply(putsOf("k")))
		require.NoError(t, s.Flush())
		require.Eventually(t, func() bool { s.compactor.work(); return s.compactor.level0.Load() == int64(files) }, time.Minute, time.Millisecond)
		stats := s.Stats()
		require.Equal(t, files > lsm.SlowLevel0, stats.WriteBytesPerSec > 0, files)
		require.True(t, last == 0 || stats.WriteBytesPerSec <= last, files)
		last = stats.WriteBytesPerSec
	}
	require.NoError(t, s.Apply(putsOf("k")), "and never stopped")
	require.Positive(t, s.opener.heldBack.Load())

	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	s.compactor.work()
	require.Zero(t, s.Stats().WriteBytesPerSec, "not for the sake of merges that do not run")
	require.NoError(t, s.Tune(setting.Tuning{}))
	resume()
	settle(t, s)
	require.Zero(t, s.Stats().WriteBytesPerSec)
}

func TestMergeRate(t *testing.T) {
	c := Config{Threads: 2}
	require.Zero(t, mergeRate(c, 0, false), "nothing to protect")
	require.EqualValues(t, 124<<20, mergeRate(c, 10<<20, false))
	require.Zero(t, mergeRate(c, 10<<20, true), "behind")
	c.CompactionBytesPerSec = 5
	require.EqualValues(t, 5, mergeRate(c, 10<<20, true))
}

func TestSummaryOfATable(t *testing.T) {
	s := openScaled(t)
	defer s.compactor.pause()()
	var b engine.Batch
	for i := range 1000 {
		b.PutHeader(spreadKey(i), record.Header{Expire: uint32(i % 2 * 77)}, nil)
	}
	for i := range 30 {
		b.Delete(append([]byte{0xff, 0}, byte(i)))
	}
	b.DeleteRange([]byte{0xff, 1}, []byte{0xff, 2})
	b.DeleteRange([]byte{0xff, 2}, []byte{0xff, 3})
	require.NoError(t, s.Apply(&b))
	require.NoError(t, s.Flush())
	got := s.listTables(nil, 0)[0].Summary
	const recordBytes = 7 + record.HeaderLen
	require.Equal(t, []uint64{1000, 1000*recordBytes + 98, 98, 30}, []uint64{got.Records, got.Bytes, got.DeleteBytes, got.DenseDeletes})
	require.Equal(t, []lsm.Expiry{{Sec: 77, Bytes: 500 * recordBytes}}, got.Expiries)
	require.Equal(t, []lsm.Range{{From: "\xff\x01", To: "\xff\x03"}}, got.Ranges)
	require.Len(t, got.Samples, lsm.MaxSamples)
	require.Equal(t, lsm.Sample{Hash: 4929178, Bytes: 26}, got.Samples[0], "stored tables have this hash")
	require.GreaterOrEqual(t, len(got.Landmarks), 16)
	for i, l := range got.Landmarks {
		require.InDelta(t, float64(i)/float64(len(got.Landmarks)), float64(l.Slot)/key.SlotCount, 0.07)
		require.True(t, bytes.HasPrefix([]byte(l.Key), []byte{byte(l.Slot >> 8), byte(l.Slot)}))
	}
}

func TestMetricsNameTheLibrary(t *testing.T) {
	o := newOpener(t, DefaultConfig())
	require.Regexp(t, `^\d+\.\d+\.\d+$`, Version())
	registry := prometheus.NewPedanticRegistry()
	require.NoError(t, registry.Register(o))
	families, err := registry.Gather()
	require.NoError(t, err)
	var versions []string
	for _, f := range families {
		if f.GetName() == "arion_engine_info" {
			versions = append(versions, f.GetMetric()[0].GetLabel()[0].GetValue())
		}
	}
	require.Equal(t, []string{Version()}, versions)
}
