package rowcache

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

const startMS = (record.EpochUnix + 1000) * 1000

// rowKey has an empty sort key for row 0.
func rowKey(hashKey string, row int) []byte {
	if row == 0 {
		return key.AppendStored(nil, []byte(hashKey), nil)
	}
	return key.AppendStored(nil, []byte(hashKey), fmt.Appendf(nil, "%06d", row))
}

func putRows(t *testing.T, e engine.Engine, hashKey string, first, last int) {
	var b engine.Batch
	for row := first; row <= last; row++ {
		b.PutHeader(rowKey(hashKey, row), record.Header{}, nil)
	}
	require.NoError(t, e.Apply(&b))
}

func wholeKey(hashKey string, counts bool) engine.IterOptions {
	s := kv.SpanOf([]byte(hashKey), nil)
	return engine.IterOptions{Lower: s.Lower, Upper: s.Upper, GoneAtMS: startMS, Cached: true, Counts: counts}
}

// walked is what an iterator has shown.
type walked struct {
	rows []string
	live int
	// upTo has the live records up to the end of each page, by its last key.
	upTo map[string]int
}

// beginWalk opens an iterator, and returns the function that reads it to its end.
func beginWalk(t *testing.T, e engine.Engine, o engine.IterOptions, pageRows int) func() walked {
	it, err := e.NewIter(o)
	require.NoError(t, err)
	return func() walked {
		defer it.Close()
		var p engine.Page
		for w := (walked{upTo: map[string]int{}}); ; {
			require.NoError(t, it.Next(pageRows, 1<<20, &p))
			if w.live += p.Counted; p.Len() == 0 {
				return w
			}
			for i := range p.Len() {
				w.rows = append(w.rows, string(p.Key(i))+"="+string(p.Value(i)))
				if h, _, _ := record.Decode(p.Value(i)); !h.Expiry().Over(o.GoneAtMS) {
					w.live++
				}
			}
			w.upTo[string(p.Key(p.Len()-1))] = w.live
		}
	}
}

func walk(t *testing.T, e engine.Engine, o engine.IterOptions) walked {
	return beginWalk(t, e, o, 100)()
}

// interrupted calls between before and after each write and each opening of an iterator.
type interrupted struct {
	engine.Engine
	between func()
}

func (e interrupted) Apply(b *engine.Batch) error {
	e.between()
	defer e.between()
	return e.Engine.Apply(b)
}

func (e interrupted) Ingest(paths []string) error {
	e.between()
	defer e.between()
	return e.Engine.Ingest(paths)
}

func (e interrupted) NewIter(o engine.IterOptions) (engine.Iter, error) {
	e.between()
	defer e.between()
	return e.Engine.NewIter(o)
}

// history makes random writes and reads, of which each may happen in the middle of another.
type history struct {
	*rand.Rand
	t       *testing.T
	e       *cached
	plain   engine.Engine
	nowMS   uint64
	depth   int
	changed []func() // of the reads that are being opened
	partial int      // counts that were partly cached
}

func (h *history) pick() (hashKey string, rows int) {
	i := h.IntN(4)
	return []string{"a", "a\xff", "b", "\xff"}[i], []int{4, 12, 40, 80}[i]
}

func (h *history) interrupt() {
	for _, note := range h.changed {
		note()
	}
	for h.depth < 3 && h.IntN(5) == 0 {
		h.step()
	}
}

func (h *history) step() {
	h.depth++
	defer func() { h.depth-- }()
	if h.nowMS += h.Uint64N(3); h.IntN(4) == 0 {
		h.write()
	} else {
		h.read()
	}
}

func (h *history) write() {
	var b engine.Batch
	hashKey, rows := h.pick()
	if h.IntN(100) == 0 {
		path := filepath.Join(h.t.TempDir(), "table")
		b.PutHeader(rowKey(hashKey, h.IntN(rows)), record.Header{Index: h.Uint64()}, nil)
		require.NoError(h.t, engine.WriteTable(h.e, path, &b))
		require.NoError(h.t, h.e.Ingest([]string{path}))
		return
	}
	for range 1 + h.IntN(4) {
		k, header := rowKey(hashKey, h.IntN(rows)), record.Header{Index: h.Uint64()}
		switch n := h.IntN(300); {
		case n == 0:
			b.DeleteRange(k, nil)
		case n < 3:
			b.DeleteRange(k, wholeKey(hashKey, false).Upper)
		case n < 12:
			b.DeleteRange(k, rowKey(hashKey, h.IntN(rows)))
		case n < 70:
			b.Delete(k)
		case n < 140:
			header.SetExpiry(object.Expiry{OwnMS: h.nowMS + h.Uint64N(100)})
			b.PutHeader(k, header, nil)
		default:
			b.PutHeader(k, header, make([]byte, h.IntN(30)))
		}
	}
	require.NoError(h.t, h.e.Apply(&b))
}

// read must give what the engine alone gives at some moment while the iterator is opened.
func (h *history) read() {
	hashKey, rows := h.pick()
	o := wholeKey(hashKey, h.IntN(2) == 0)
	if o.GoneAtMS = h.nowMS - h.Uint64N(10); h.IntN(5) == 0 {
		o.Lower = rowKey(hashKey, h.IntN(rows))
	}
	if h.IntN(5) == 0 {
		o.Upper = rowKey(hashKey, h.IntN(rows))
	}
	o.Reverse, o.ValuePrefix = h.IntN(4) == 0, h.IntN(2)*record.MaxHeaderLen
	var moments []walked
	note := func() { moments = append(moments, beginWalk(h.t, h.plain, o, 1)()) }
	note()
	h.changed = append(h.changed, note)
	finish := beginWalk(h.t, h.e, o, 1+h.IntN(9))
	h.changed = h.changed[:len(h.changed)-1]
	h.interrupt()
	got := finish()
	for _, want := range moments {
		same := got.live == want.live && (o.Counts || assert.ObjectsAreEqual(want.rows, got.rows))
		for k, live := range got.upTo {
			same = same && want.upTo[k] == live
		}
		if same {
			if len(got.rows) > 0 && len(got.rows) < len(want.rows) {
				h.partial++
			}
			return
		}
	}
	require.Failf(h.t, "a cached read differs", "options %+v\ngot %#v\nwant one of %#v", o, got, moments)
}

func TestCachedRangesEqualUncached(t *testing.T) {
	skip.IfShort(t)
	o := newOpener(t, mem.Opener{}, SmallestBytes)
	o.cache.sectionRows = 4
	h := &history{Rand: seed.Rand(t), t: t, e: open(t, o), nowMS: startMS}
	h.plain, h.e.Engine = h.e.Engine, interrupted{h.e.Engine, h.interrupt}
	for range 20_000 {
		h.step()
	}
	require.Greater(t, o.Stats().Hits, uint64(4000))
	require.Greater(t, h.partial, 500)
}

// Each batch moves a record, so every moment has the same number.
func TestRangesSeeWholeBatches(t *testing.T) {
	const rows = 100
	o := newOpener(t, mem.Opener{}, SmallestBytes)
	o.cache.sectionRows = 8
	e := open(t, o)
	putRows(t, e, "queue", 1, rows)
	var readers sync.WaitGroup
	for reader := range 3 {
		readers.Go(func() {
			for range 1000 {
				assert.Equal(t, rows, walk(t, e, wholeKey("queue", reader > 0)).live)
			}
		})
	}
	defer readers.Wait()
	for head := 1; head < 3000; head++ {
		var b engine.Batch
		b.Delete(rowKey("queue", head))
		b.PutHeader(rowKey("queue", head+rows), record.Header{}, nil)
		require.NoError(t, e.Apply(&b))
		require.Equal(t, rows, walk(t, e, wholeKey("queue", true)).live)
	}
}

func TestRepeatedRangesSpareTheEngine(t *testing.T) {
	e := open(t, newOpener(t, mem.Opener{}, 1<<20))
	putRows(t, e, "small", 1, 50)
	putRows(t, e, "large", 1, 5000)
	calls := 0
	e.Engine = interrupted{e.Engine, func() { calls++ }}
	for _, o := range []engine.IterOptions{wholeKey("small", false), wholeKey("small", true), wholeKey("large", true)} {
		want := walk(t, e, o).live
		walk(t, e, o)
		putRows(t, e, "other", 1, 1)
		calls = 0
		require.Equal(t, want, walk(t, e, o).live)
		require.Zero(t, calls)
	}
	for range 3 {
		require.Len(t, walk(t, e, wholeKey("large", false)).rows, 5000)
	}
	putRows(t, e, "large", 5001, 5001)
	got := walk(t, e, wholeKey("large", true))
	require.Equal(t, 5001, got.live)
	require.Len(t, got.rows, 5001%sectionRows, "only the last section is counted again")
}

func TestCountsShowEmptySortKeysAndDamage(t *testing.T) {
	e := open(t, newOpener(t, mem.Opener{}, 1<<20))
	putRows(t, e, "string", 0, 0)
	write(t, e, string(rowKey("damaged", 1)), "?")
	for range 3 {
		require.Len(t, walk(t, e, wholeKey("string", true)).rows, 1)
		require.Len(t, walk(t, e, wholeKey("damaged", true)).rows, 1)
	}
}

func TestTalliesKeepTheirBudget(t *testing.T) {
	o := newOpener(t, mem.Opener{}, SmallestBytes)
	o.cache.sectionRows = 1
	e, s := open(t, o), &o.cache.shards[0]
	for i := range 20 {
		hashKey := fmt.Sprint("key", i)
		putRows(t, e, hashKey, 1, 500)
		walk(t, e, wholeKey(hashKey, true))
		got := walk(t, e, wholeKey(hashKey, true))
		require.Equal(t, 500, got.live)
		require.Empty(t, got.rows)
		require.LessOrEqual(t, s.tallied, SmallestBytes/tallyShare)
	}
}

func TestFullCacheTakesACountAtItsFirstMiss(t *testing.T) {
	o := newOpener(t, mem.Opener{}, SmallestBytes)
	e, s := open(t, o), &o.cache.shards[0]
	for i := 0; s.chunks < len(s.ends); i++ {
		s.put(uint64(i), 0, fmt.Append(nil, i), make([]byte, maxRecord), func() bool { return true })
	}
	putRows(t, e, "counted", 1, 50)
	require.Len(t, walk(t, e, wholeKey("counted", true)).rows, 50)
	again := walk(t, e, wholeKey("counted", true))
	require.Equal(t, 50, again.live)
	require.Empty(t, again.rows)
}
