package rocks

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
	"github.com/arionkv/arion/test/skip"
)

// openDirect creates a database that merges only by order, and makes its first view only when the test does.
func openDirect(t *testing.T) *store { return openDirectIn(t, t.TempDir(), 512<<10) }

// openDirectIn is openDirect in any directory. A merge that is due by tableBytes may start before it returns.
func openDirectIn(t *testing.T, dir string, tableBytes uint64) *store {
	c := DefaultConfig()
	c.TableBytes = tableBytes
	return openDirectWith(t, dir, c)
}

func openDirectWith(t *testing.T, dir string, c Config) *store {
	c.DirectAfter, c.QuietAfter = math.MaxInt, 0
	s := open(t, newOpener(t, c), dir)
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	f, err := os.Open(filepath.Join(dir, "CURRENT"))
	require.NoError(t, err)
	defer f.Close()
	_, err = unix.Preadv2(int(f.Fd()), [][]byte{{0}}, 0, unix.RWF_NOWAIT)
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOSYS) {
		t.Skip("this file system cannot tell what is in the page cache")
	}
	return s
}

// The answers of getDirectly that are no value.
const undecided, missing = "undecided", "missing"

// getDirectly does not fall back to RocksDB. It awaits the blocks that it lacks.
func getDirectly(t *testing.T, s *store, k []byte) string {
	for {
		value, found, err := s.direct.get(s.direct.view.Load(), k, nil)
		switch fetch, fetching := errors.AsType[engine.Fetch](err); {
		case fetching:
			fetch.Await()
		case err != nil:
			require.ErrorIs(t, err, sst.ErrUndecided)
			return undecided
		case !found:
			return missing
		default:
			return string(value)
		}
	}
}

// change applies the batch that fill builds.
func change(t *testing.T, s *store, fill func(*engine.Batch)) {
	var b engine.Batch
	fill(&b)
	require.NoError(t, s.Apply(&b))
}

// flushForView flushes, and makes a view once RocksDB has ended the memtable, which it does a moment later.
func flushForView(t *testing.T, s *store, written []byte) {
	require.NoError(t, s.Flush())
	require.Eventually(t, func() bool {
		s.direct.renew()
		_, decides := s.direct.probe(s.direct.view.Load(), written)
		return decides
	}, time.Minute, time.Millisecond)
}

func TestDirectGetsDecideEveryFlushedKey(t *testing.T) {
	skip.IfShort(t)
	const keys = 9000
	for name, keyOf := range map[string]func(int) []byte{
		"many hash keys":      spreadKey,
		"one hash key":        func(n int) []byte { return fmt.Appendf(nil, "\x12\x34\x00\x01h%d", n) },
		"keys of all lengths": func(n int) []byte { return append(spreadKey(n/300), make([]byte, n%300)...) },
	} {
		t.Run(name, func(t *testing.T) {
			s, rnd, want := openDirect(t), rand.New(rand.NewPCG(1, 2)), map[int]string{}
			for round := range 4 {
				var b engine.Batch
				var n int
				for range keys / 2 {
					switch n = rnd.IntN(keys); {
					case rnd.IntN(8) == 0:
						b.Delete(keyOf(n))
						delete(want, n)
						continue
					case round%2 == 0:
						want[n] = strings.Repeat(fmt.Sprint(round, n), rnd.IntN(40))
					default: // such blocks are stored without compression
						noise := make([]byte, rnd.IntN(600))
						_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(round)}).Read(noise)
						want[n] = string(noise)
					}
					b.Put(keyOf(n), []byte(want[n]))
				}
				require.NoError(t, s.Apply(&b))
				if flushForView(t, s, keyOf(n)); round == 1 {
					require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
				}
			}
			evict(t, s.dir)
			for n := range keys {
				value, there := want[n]
				if !there {
					value = missing
				}
				require.Equal(t, value, getDirectly(t, s, keyOf(n)), "key %d", n)
			}
		})
	}
}

func TestDirectLookupReadsASharedBlockOnce(t *testing.T) {
	s := openDirect(t)
	keyOf := func(n int) []byte { return fmt.Appendf(nil, "\x12\x34\x00\x01h%04d", n) }
	change(t, s, func(b *engine.Batch) {
		for n := range 2000 {
			b.Put(keyOf(n), fmt.Appendf(nil, "%0100d", n))
		}
	})
	flushForView(t, s, keyOf(0))
	blocksFor := func(numbers ...int) uint64 {
		var keys [][]byte
		for _, n := range numbers {
			keys = append(keys, keyOf(n))
		}
		var p engine.Page
		var before uint64
		require.Eventually(t, func() bool { // the first lookups also load partitions
			if s.multiGetDirectly(s.direct.view.Load(), nil, keys, &p) != nil {
				return false
			}
			_, before = s.opener.partitions.Blocks()
			return s.multiGetDirectly(s.direct.view.Load(), nil, keys, &p) == nil
		}, time.Minute, time.Millisecond)
		for i, n := range numbers {
			require.Equal(t, fmt.Sprintf("%0100d", n), string(p.Value(i)))
		}
		_, after := s.opener.partitions.Blocks()
		return after - before
	}
	require.EqualValues(t, 1, blocksFor(0, 3, 1))
	require.EqualValues(t, 3, blocksFor(0, 1, 1999, 2, 3))
}

func TestDirectGetsLeaveToRocksDBWhatTheirViewCannotKnow(t *testing.T) {
	k, other := spreadKey(1), spreadKey(2)
	put := func(b *engine.Batch) { b.Put(k, []byte("new")) }
	deleteRange := func(b *engine.Batch) { b.DeleteRange(k, append(bytes.Clone(k), 0)) }
	large := strings.Repeat("v", 100<<10)
	for name, c := range map[string]struct {
		fill                   func(*engine.Batch)
		otherBefore, afterward string
	}{
		"put":          {put, "old", "new"},
		"delete":       {func(b *engine.Batch) { b.Delete(k) }, "old", missing},
		"range delete": {deleteRange, undecided, undecided},
		"large value":  {func(b *engine.Batch) { b.Put(k, []byte(large)) }, "old", undecided},
		"trimmed feed": {func(b *engine.Batch) {
			put(b)
			b.DeleteRange(engine.LogPrefix, append(bytes.Clone(engine.LogPrefix), 1))
		}, "old", "new"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openDirect(t)
			change(t, s, func(b *engine.Batch) { b.Put(k, []byte("old")); b.Put(other, []byte("old")) })
			flushForView(t, s, k)
			older := s.direct.view.Load()
			change(t, s, c.fill)
			require.Equal(t, undecided, getDirectly(t, s, k))
			require.Equal(t, c.otherBefore, getDirectly(t, s, other))

			flushForView(t, s, k)
			_, _, err := s.direct.get(older, k, nil)
			require.ErrorIs(t, err, sst.ErrUndecided, "by the view from before the flush")
			require.Equal(t, c.afterward, getDirectly(t, s, k))
			require.Equal(t, "old", getDirectly(t, s, other))
		})
	}
}

func TestDirectGetsFollowIngestsAndTheLastLevelsCompression(t *testing.T) {
	s, k := openDirect(t), spreadKey(1)
	change(t, s, func(b *engine.Batch) { b.Put(k, []byte("old")) })
	flushForView(t, s, k)
	var b engine.Batch
	b.Put(k, []byte("loaded"))
	path := filepath.Join(t.TempDir(), "load.sst")
	require.NoError(t, engine.WriteTable(s, path, &b))
	require.NoError(t, s.Ingest([]string{path}))
	require.NotEqual(t, "old", getDirectly(t, s, k))
	s.direct.renew()
	require.Equal(t, "loaded", getDirectly(t, s, k))

	require.NoError(t, s.Tune(setting.Tuning{Compression: setting.CompressionZSTD}))
	change(t, s, func(b *engine.Batch) { b.Put(k, make([]byte, 1000)) })
	flushForView(t, s, k)
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	require.Equal(t, undecided, getDirectly(t, s, k))
}

func TestDirectGetsOfADamagedTableAreRightOrUndecided(t *testing.T) {
	l := newLayered(t)
	s := openDirectIn(t, l.dir, l.opener.cfg.TableBytes)
	countUndecided := func(what string) (n int) {
		s.direct.drop()
		s.direct.renew()
		for _, k := range l.keys {
			if got, want := getDirectly(t, s, k), l.rows[string(k)]; got == undecided {
				n++
			} else if got != missing || want != "" {
				require.Equal(t, want, got, what)
			}
		}
		return n
	}
	ofSound, most := countUndecided("sound"), 0
	for _, path := range tablesIn(l.dir) {
		sound, err := os.ReadFile(path)
		require.NoError(t, err)
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		require.NoError(t, err)
		for _, at := range partsOf(path, sound) {
			_, err = f.WriteAt([]byte{sound[at] ^ 1<<(at%8)}, int64(at))
			require.NoError(t, err)
			most = max(most, countUndecided(fmt.Sprintf("byte %d of %s", at, path)))
			_, err = f.WriteAt(sound[at:at+1], int64(at))
			require.NoError(t, err)
		}
		require.NoError(t, f.Close())
	}
	require.Greater(t, most, ofSound)
}

func TestDirectGetsKeepTheirLimitsAndLetGo(t *testing.T) {
	const keys, maxBytes = 40_000, 24 << 10
	s := openDirect(t)
	cache := s.opener.partitions
	change(t, s, func(b *engine.Batch) {
		for n := range keys {
			b.Put(spreadKey(n), nil)
		}
	})
	flushForView(t, s, spreadKey(0))
	readAll := func(v *directView, from int) {
		for n := from; n < from+keys; n += 20 {
			if _, found, err := s.direct.get(v, spreadKey(n), nil); !errors.Is(err, engine.ErrNotInMemory) {
				require.NoError(t, err)
				require.Equal(t, n < keys, found)
			}
		}
	}
	v := s.direct.view.Load()
	readAll(v, 0)
	require.Less(t, cache.Bytes(), maxBytes, "gets that find their keys load no filter")
	require.Greater(t, s.opener.Usage().CacheMisses, uint64(keys/40), "the metrics count their blocks")
	readAll(v, keys)
	require.Greater(t, cache.Bytes(), 2*maxBytes)

	live, small := s.liveTables()[0], sst.NewCache(maxBytes, 1)
	openSmall := func() (*sst.Table, error) {
		f, err := openTableFile(tablesIn(s.dir)[0])
		require.NoError(t, err)
		return small.Open(f, live.Bytes)
	}
	table, err := openSmall()
	require.NoError(t, err)
	_, err = openSmall()
	require.ErrorContains(t, err, "too many tables")
	member := sst.Member{Table: table, Smallest: live.Smallest, Largest: live.Largest}
	cramped := &directView{small.NewView(member), v.epoch}
	readAll(cramped, keys/2)
	require.LessOrEqual(t, small.Bytes(), maxBytes)
	table.Close()
	require.Zero(t, small.Bytes())

	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	lookup := v.Begin()
	defer lookup.End()
	_, _, err = lookup.Get(spreadKey(0), 0, nil)
	require.ErrorIs(t, err, sst.ErrUndecided, "the replaced table is closed")
	require.Eventually(t, func() bool {
		s.direct.dropIfIdle()
		return cache.Bytes() == 0
	}, time.Minute, time.Millisecond)
}

// numberIn returns the value of a key among the rows of walkRows, or 0.
func numberIn(rows []string, k []byte) (n uint64) {
	for _, row := range rows {
		if value, ok := strings.CutPrefix(row, string(k)+"="); ok {
			n, _ = binary.Uvarint([]byte(value))
		}
	}
	return n
}

// Each batch gives a pair of keys its number, while flushes and merges follow each other. Walks read beside the gets.
func TestGetsFromMemoryNeverGoBackInTime(t *testing.T) {
	skip.IfShort(t)
	const pairs, batches = 40, 1500
	c := tiny()
	c.DirectAfter, c.DirectCheckEvery = 1, 2
	s := open(t, newOpener(t, c), t.TempDir())
	var seen [pairs]atomic.Uint64 // by anybody
	note := func(pair int, n uint64) {
		for old := seen[pair].Load(); old < n && !seen[pair].CompareAndSwap(old, n); {
			old = seen[pair].Load()
		}
	}
	write := func(n int) {
		value := binary.AppendUvarint(nil, uint64(n))
		change(t, s, func(b *engine.Batch) { b.Put(spreadKey(n%pairs), value); b.Put(spreadKey(pairs+n%pairs), value) })
		note(n%pairs, uint64(n))
	}
	var stop atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop.Store(true)
	for _, together := range []bool{false, true} {
		readers.Go(func() {
			var p engine.Page
			for pair := 0; !stop.Load() && !t.Failed(); pair = (pair + 1) % pairs {
				least := seen[pair].Load()
				var value []byte
				var err error
				if !together {
					value, _, err = s.GetFromMemory(spreadKey(pair), nil)
				} else if err = s.MultiGetFromMemory([][]byte{spreadKey(pair), spreadKey(pairs + pair)}, &p); err == nil {
					value = p.Value(0)
					assert.Equal(t, string(value), string(p.Value(1)))
				}
				if n, _ := binary.Uvarint(value); !errors.Is(err, engine.ErrNotInMemory) && assert.NoError(t, err) {
					assert.GreaterOrEqual(t, n, least)
					note(pair, n)
				}
			}
		})
	}
	readers.Go(func() {
		for pair := 0; !stop.Load() && !t.Failed(); pair = (pair + 1) % pairs {
			least := seen[pair].Load()
			all := engine.IterOptions{Upper: engine.InternalPrefix, Reverse: pair%2 == 0, Direct: true}
			rows, err := walkRows(s, all)
			assert.NoError(t, err)
			n := numberIn(rows, spreadKey(pair))
			assert.Equal(t, n, numberIn(rows, spreadKey(pairs+pair)), "a walk sees one moment")
			assert.GreaterOrEqual(t, n, least)
			note(pair, n)
		}
	})
	for n := range batches {
		if write(n); n%15 == 0 {
			require.NoError(t, s.Flush())
		}
	}
	require.Eventually(t, func() bool { return s.direct.view.Load() != nil }, time.Minute, time.Millisecond, "the gets have opened a view")
	require.Zero(t, s.opener.directMismatches.Load(), "a write between two answers is no mismatch")
}
