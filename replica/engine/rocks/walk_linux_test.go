package rocks

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// nextRows appends at least some further rows of an iterator, as far as it has them, in pages of any size.
// It takes some of them in place.
func nextRows(rows []string, it engine.Iter, some int, rnd *rand.Rand) ([]string, error) {
	var p engine.Page
	for ; some > 0; some -= p.WalkedRows() {
		inPlace := rnd.IntN(2) * rnd.IntN(80)
		err := engine.NextInPlace(it, 1+rnd.IntN(60), 1+rnd.IntN(20_000), &p, consumerFunc(func(k, value []byte) bool {
			inPlace--
			if inPlace >= 0 {
				rows = append(rows, string(k)+"="+string(value))
			}
			return inPlace >= 0
		}))
		if err != nil || p.WalkedRows() == 0 {
			return rows, err
		}
		for i := range p.Len() {
			rows = append(rows, string(p.Key(i))+"="+string(p.Value(i)))
		}
	}
	return rows, nil
}

const allRows = 1 << 30

func walkRows(r engine.Reader, o engine.IterOptions) ([]string, error) {
	it, err := r.NewIter(o)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	return nextRows(nil, it, allRows, rand.New(rand.NewPCG(1, 2)))
}

func fallbacksOf(s *store) (byReason map[string]uint64, all uint64) {
	byReason = map[string]uint64{}
	for i, reason := range fallbackReasons {
		if n := s.opener.fallbacks[i].Load(); n > 0 {
			byReason[reason.label] = n
			all += n
		}
	}
	return byReason, all
}

// history changes a database at random, and holds its direct walks against RocksDB's iterators.
type history struct {
	t     *testing.T
	s     *store
	rnd   *rand.Rand
	fault func(*snapshot) // unless nil, it spoils each walk
	open  []*openWalk
	wrong int
}

type openWalk struct {
	it        engine.Iter
	got, want []string
}

func newHistory(t *testing.T, rnd *rand.Rand, checkEvery uint64, fault func(*snapshot)) *history {
	c := DefaultConfig()
	c.TableBytes, c.DirectCheckEvery = 64<<10, checkEvery
	return &history{t: t, s: openDirectWith(t, t.TempDir(), c), rnd: rnd, fault: fault}
}

// prefix returns an index, or a large or small hash key. Some share their slot.
func (h *history) prefix() []byte {
	switch n := h.rnd.IntN(10); {
	case n == 0:
		return append(bytes.Clone(engine.FieldIndexPrefix), "12345678"...)
	case n < 6:
		return []byte([]string{"\x12\x34\x00\x01a", "\x12\x34\x00\x02a\xff", "\xff\xff\x00\x00"}[n%3])
	}
	return spreadKey(h.rnd.IntN(200))
}

func (h *history) key(prefix []byte) []byte {
	sortKey := fmt.Sprintf("%03d", h.rnd.IntN(300))
	return slices.Concat(prefix, []byte(sortKey[:min(h.rnd.IntN(12), 3)]))
}

func (h *history) span(prefix []byte) kv.Span {
	a, b := h.key(prefix), h.key(prefix)
	if bytes.Compare(a, b) > 0 {
		a, b = b, a
	}
	return kv.Span{Lower: a, Upper: b}
}

func (h *history) value() []byte {
	return bytes.Repeat(fmt.Append(nil, h.rnd.Uint32()), h.rnd.IntN(1+h.rnd.IntN(80)))
}

func (h *history) write(b *engine.Batch) {
	for range 1 + h.rnd.IntN(60) {
		if h.rnd.IntN(4) == 0 {
			b.Delete(h.key(h.prefix()))
		} else {
			b.Put(h.key(h.prefix()), h.value())
		}
	}
}

func (h *history) ingest() {
	var b engine.Batch
	prefix := h.prefix()
	for n := h.rnd.IntN(300); n < 300; n += 1 + h.rnd.IntN(9) {
		b.Put(fmt.Appendf(bytes.Clone(prefix), "%03d", n), h.value())
	}
	path := filepath.Join(h.t.TempDir(), "load.sst")
	require.NoError(h.t, engine.WriteTable(h.s, path, &b))
	require.NoError(h.t, h.s.Ingest([]string{path}))
}

func (h *history) options() engine.IterOptions {
	prefix := h.prefix()
	s := kv.Span{Lower: prefix, Upper: key.Successor(prefix)}
	switch n := h.rnd.IntN(10); {
	case n == 0:
		s = kv.Span{Upper: engine.InternalPrefix}
	case n < 5:
		s = h.span(prefix)
	}
	o := engine.IterOptions{Lower: s.Lower, Upper: s.Upper, Reverse: h.rnd.IntN(2) == 0}
	o.ValuePrefix = h.rnd.IntN(2) * h.rnd.IntN(100)
	for range h.rnd.IntN(2) * h.rnd.IntN(4) {
		o.Skip = append(o.Skip, h.span(prefix))
	}
	return o
}

// begin reads the first rows of a walk. Its snapshot makes flushes and merges keep several versions of keys.
func (h *history) begin() {
	o, w := h.options(), new(openWalk)
	var err error
	w.want, err = walkRows(h.s, o)
	require.NoError(h.t, err)
	o.Direct = true
	w.it, err = h.s.NewIter(o)
	require.NoError(h.t, err)
	if direct, ok := w.it.(*walk); ok && h.fault != nil && direct.sn.view != nil {
		h.fault(direct.sn)
	}
	w.got, err = nextRows(nil, w.it, h.rnd.IntN(20), h.rnd)
	require.NoError(h.t, err)
	h.open = append(h.open, w)
}

// finish reads the oldest walks to their end, until so many are left.
func (h *history) finish(left int) {
	for ; len(h.open) > left; h.open = h.open[1:] {
		w := h.open[0]
		got, err := nextRows(w.got, w.it, allRows, h.rnd)
		w.it.Close()
		require.NoError(h.t, err)
		if h.fault == nil {
			require.Equal(h.t, w.want, got)
		} else if !slices.Equal(w.want, got) {
			h.wrong++
		}
	}
}

// run ends early at a wrong walk or a mismatch.
func (h *history) run(steps int) {
	for i := 0; i < steps && h.wrong == 0 && h.s.opener.directMismatches.Load() == 0; i++ {
		switch n := h.rnd.IntN(200); {
		case n == 0:
			h.ingest()
		case n == 1:
			require.NoError(h.t, h.s.Compact(h.t.Context(), engine.CompactOptions{}))
		case n < 4:
			s := h.span(h.prefix())
			change(h.t, h.s, func(b *engine.Batch) { b.DeleteRange(s.Lower, s.Upper) })
		case n < 12:
			require.NoError(h.t, h.s.Flush())
		case n < 80:
			change(h.t, h.s, h.write)
		default:
			h.s.direct.renew()
			h.begin()
			h.finish(h.rnd.IntN(8))
		}
	}
	h.finish(0)
}

func TestDirectWalksAgreeWithRocksDB(t *testing.T) {
	skip.IfShort(t)
	h := newHistory(t, seed.Rand(t), 7, nil)
	h.run(1000)
	require.NoError(t, h.s.Tune(setting.Tuning{})) // from now on, merges run beside the walks
	h.run(1000)
	byReason, fallbacks := fallbacksOf(h.s)
	t.Log(h.s.opener.directWalks.Load(), "walks, fallbacks:", byReason)
	require.Less(t, fallbacks, h.s.opener.directWalks.Load()*3/4)
	require.Zero(t, h.s.opener.directMismatches.Load())
}

// withTables gives a snapshot a view with another list of tables.
func withTables(edit func([]sst.Member) []sst.Member) func(*snapshot) {
	return func(sn *snapshot) {
		d := &sn.s.direct
		d.mu.Lock()
		defer d.mu.Unlock()
		var members []sst.Member
		for _, t := range sn.s.liveTables() {
			members = append(members, sst.Member{Table: d.tables[t.Number], Smallest: t.Smallest, Largest: t.Largest})
		}
		sn.view = &directView{sn.s.opener.partitions.NewView(edit(members)...), sn.view.epoch}
		d.view.Store(sn.view)
	}
}

func TestPlantedFaultsOfDirectWalksAreFound(t *testing.T) {
	skip.IfShort(t)
	for name, fault := range map[string]func(*snapshot){
		"no memtables":       func(sn *snapshot) { sn.moment.memtables = 0 },
		"no range deletions": func(sn *snapshot) { sn.moment.ranges = 0 },
		"a table is missing": withTables(func(m []sst.Member) []sst.Member { return m[min(1, len(m)):] }),
		"the oldest run wins": withTables(func(m []sst.Member) []sst.Member {
			slices.Reverse(m)
			return m
		}),
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t, rand.New(rand.NewPCG(1, 2)), 0, fault)
			h.run(5000)
			require.Positive(t, h.wrong, "the seeded test finds it")

			h = newHistory(t, rand.New(rand.NewPCG(1, 2)), 1, fault)
			h.run(5000)
			require.Zero(t, h.wrong, "RocksDB answers where the comparison differs")
			require.EqualValues(t, 1, h.s.opener.directMismatches.Load())
			h.s.direct.renew()
			require.Nil(t, h.s.direct.view.Load(), "direct reads have ended")
		})
	}
}

func TestTablesThatSnapshotsLeaveAreReadDirectly(t *testing.T) {
	const keys, versions = 600, 3
	s := openDirect(t)
	valueOf := func(version int) string { return strings.Repeat(fmt.Sprint(version), 3000) } // about one to a block
	for version := 1; version <= versions; version++ {
		sn, err := s.NewSnapshot(engine.SnapshotOptions{})
		require.NoError(t, err)
		t.Cleanup(sn.Close)
		change(t, s, func(b *engine.Batch) {
			for n := range keys {
				b.Put(spreadKey(n), []byte(valueOf(version)))
			}
		})
	}
	flushForView(t, s, spreadKey(0))
	for n := range keys {
		k := spreadKey(n)
		require.Equal(t, missing, getDirectly(t, s, spreadKey(keys+n))) // which loads a filter
		require.Equal(t, valueOf(versions), getDirectly(t, s, k))
		rows, err := walkRows(s, engine.IterOptions{Lower: k, Upper: key.Successor(k), Reverse: n%2 == 0, Direct: true})
		require.NoError(t, err)
		require.Equal(t, []string{string(k) + "=" + valueOf(versions)}, rows)
	}
	byReason, _ := fallbacksOf(s)
	require.Zero(t, byReason["format"])
}

// The hash keys straddle the partitions of a filter that walks consult, since it is not the oldest run's.
func TestFiltersHideNoHashKeyFromDirectWalks(t *testing.T) {
	const hashKeys, sortKeys = 6000, 5
	s := openDirect(t)
	for _, count := range []int{1, hashKeys} {
		change(t, s, func(b *engine.Batch) {
			for n := range count * sortKeys {
				b.Put(append(spreadKey(n/sortKeys), byte(n%sortKeys), 'k'), make([]byte, n%200))
			}
		})
		flushForView(t, s, spreadKey(0))
	}
	for n := range hashKeys * 2 {
		k := spreadKey(n / 2)
		o := engine.IterOptions{Lower: k, Upper: key.Successor(k), Reverse: n%3 == 0, Direct: true}
		want := sortKeys
		if n%2 == 1 {
			o.Lower, want = append(bytes.Clone(k), sortKeys-1), 1
		}
		rows, err := walkRows(s, o)
		require.NoError(t, err)
		require.Len(t, rows, want)
	}
}

func TestAMemtableThatAnIteratorKeepsHidesNoNewerTable(t *testing.T) {
	s, k := openDirect(t), spreadKey(1)
	change(t, s, func(b *engine.Batch) { b.Put(k, []byte("old")) })
	it, err := s.NewIter(engine.IterOptions{})
	require.NoError(t, err)
	defer it.Close()
	flushForView(t, s, k)
	change(t, s, func(b *engine.Batch) { b.Put(k, []byte("new")) })
	flushForView(t, s, k)
	rows, err := walkRows(s, engine.IterOptions{Upper: engine.InternalPrefix, Direct: true})
	require.NoError(t, err)
	require.Equal(t, []string{string(k) + "=new"}, rows)
}

// The build of an index begins by deleting the range of its entries.
func TestARangeDeletionBeforeAllRowsLeavesWalksDirect(t *testing.T) {
	s, entry := openDirect(t), append(bytes.Clone(engine.FieldIndexPrefix), "entry"...)
	change(t, s, func(b *engine.Batch) {
		b.DeleteRange(engine.FieldIndexPrefix, engine.IndexesEnd)
		b.Put(entry, nil)
	})
	flushForView(t, s, spreadKey(0))
	rows, err := walkRows(s, engine.IterOptions{Lower: engine.FieldIndexPrefix, Upper: engine.IndexesEnd, Direct: true})
	require.NoError(t, err)
	require.Equal(t, []string{string(entry) + "="}, rows)
	byReason, _ := fallbacksOf(s)
	require.Empty(t, byReason)
}

func TestOnlyBlocksOfIndexEntriesAreCached(t *testing.T) {
	s := openDirect(t)
	change(t, s, func(b *engine.Batch) {
		b.Put(spreadKey(1), nil)
		b.Put(append(bytes.Clone(engine.FieldIndexPrefix), "entry"...), nil)
	})
	flushForView(t, s, spreadKey(0))
	blocksRead := func(lower, upper []byte) uint64 {
		_, before := s.opener.partitions.Blocks()
		rows, err := walkRows(s, engine.IterOptions{Lower: lower, Upper: upper, Direct: true})
		require.NoError(t, err)
		require.Len(t, rows, 1)
		_, after := s.opener.partitions.Blocks()
		return after - before
	}
	require.Empty(t, getDirectly(t, s, spreadKey(1))) // which brings the block into the page cache
	for range 2 {
		require.Positive(t, blocksRead(nil, engine.InternalPrefix))
	}
	require.Positive(t, blocksRead(engine.FieldIndexPrefix, engine.IndexesEnd))
	require.Zero(t, blocksRead(engine.FieldIndexPrefix, engine.IndexesEnd))
}

func TestWalksBeyondTheirMemoryAreLeftToRocksDB(t *testing.T) {
	s := openDirect(t)
	change(t, s, func(b *engine.Batch) { b.Put(spreadKey(1), nil) })
	flushForView(t, s, spreadKey(0))
	var open []engine.Iter
	for range s.opener.cfg.maxWalkBytes() / memtableBytes {
		it, err := s.NewIter(engine.IterOptions{Upper: engine.InternalPrefix, Direct: true})
		require.NoError(t, err)
		open = append(open, it)
		var p engine.Page
		require.NoError(t, it.Next(1, 1, &p))
		require.Equal(t, 1, p.Len())
	}
	byReason, _ := fallbacksOf(s)
	require.Positive(t, byReason["memory"])
	require.Less(t, byReason["memory"], uint64(len(open)))
	for _, it := range open {
		it.Close()
	}
	require.Zero(t, s.opener.walkBytes.Load())
}

func TestADamagedBlockEndsADirectWalkWithAnError(t *testing.T) {
	s := openDirect(t)
	fill(t, s, 20_000, 0)
	flushForView(t, s, fillKey(0))
	f, err := os.OpenFile(tablesIn(s.dir)[0], os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("damage"), int64(s.liveTables()[0].Bytes/2))
	require.NoError(t, err)
	require.NoError(t, f.Close())
	for _, reverse := range []bool{false, true} {
		rows, err := walkRows(s, engine.IterOptions{Upper: engine.InternalPrefix, Reverse: reverse, Direct: true})
		require.ErrorIs(t, err, engine.ErrCorruption)
		require.NotEmpty(t, rows)
	}
	byReason, _ := fallbacksOf(s)
	require.Positive(t, byReason["format"]+byReason["disk"])
}

// BenchmarkWalk reads hash keys of 50 records that lie in three runs and a memtable.
func BenchmarkWalk(b *testing.B) {
	const hashKeys = 8000
	c := DefaultConfig()
	c.BlockCacheBytes, c.QuietAfter = c.MemtablesBytes+8<<20, 0
	s := open(b, newOpener(b, c), b.TempDir())
	require.NoError(b, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	noise, value := rand.NewChaCha8([32]byte{}), make([]byte, 120)
	keyOf := func(hashKey, n int) []byte { return fmt.Appendf(spreadKey(hashKey), "sort key %04d", n) }
	for n := range 50 {
		var batch engine.Batch
		for hashKey := range hashKeys {
			_, _ = noise.Read(value[20:])
			batch.Put(keyOf(hashKey, n), value)
		}
		require.NoError(b, s.Apply(&batch))
		if n == 34 || n == 44 || n == 48 {
			require.NoError(b, s.Flush())
		}
	}
	s.direct.renew()
	b.Run("get", func(b *testing.B) {
		defer reportCPU(b, 1)()
		for b.Loop() {
			_, _, _ = s.GetFromMemory(keyOf(rand.IntN(hashKeys), rand.IntN(50)), value[:0])
		}
	})
	for _, kind := range []struct {
		name    string
		rows    int
		reverse bool
	}{{"first", 11, false}, {"newest", 11, true}, {"whole", 50, false}, {"scan", 1000, false}} {
		for _, direct := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/direct=%t", kind.name, direct), func(b *testing.B) {
				defer reportCPU(b, 1)()
				var p engine.Page
				for b.Loop() {
					k := spreadKey(rand.IntN(hashKeys))
					o := engine.IterOptions{Lower: k, Upper: key.Successor(k), Reverse: kind.reverse, Direct: direct}
					if kind.name == "scan" {
						o.Upper = engine.InternalPrefix
					}
					it, err := s.NewIter(o)
					for left := kind.rows; err == nil && left > 0; left -= max(p.Len(), 1) {
						err = it.Next(left, 1<<20, &p)
					}
					if err != nil {
						b.Fatal(err)
					}
					it.Close()
				}
			})
		}
	}
}
