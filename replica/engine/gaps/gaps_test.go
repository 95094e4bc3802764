package gaps

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/enginetest"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// metered counts the entries that the iterators of readers go over. Surveys are not counted.
type metered struct {
	engine.Engine
	entries atomic.Int64
}

type meteredIter struct {
	engine.Iter
	m *metered
}

func (m *metered) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := m.Engine.NewIter(o)
	if err != nil || o.Label == "survey" {
		return it, err
	}
	return meteredIter{it, m}, nil
}

func (it meteredIter) Next(maxRows, maxBytes int, p *engine.Page) error {
	err := it.Iter.Next(maxRows, maxBytes, p)
	it.m.entries.Add(int64(p.Len() + p.Passed.Entries))
	return err
}

// fixture is one hash key in RocksDB, whose records are numbered.
type fixture struct {
	*Engine
	t     *testing.T
	below *metered
	sec   uint32
}

func newFixture(t *testing.T) *fixture {
	o, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	e, err := o.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	f := &fixture{t: t, below: &metered{Engine: e}, sec: 1000}
	f.Engine = Over(f.below)
	t.Cleanup(func() {
		require.NoError(t, f.Close())
		require.NoError(t, o.Close())
	})
	return f
}

var hashKey = []byte("queue")

func keyOf(n int) []byte { return key.AppendStored(nil, hashKey, fmt.Appendf(nil, "%08d", n)) }

// put writes the records from from on and below to. A ttl of 0 is none.
func (f *fixture) put(e engine.Engine, from, to int, ttl uint32) {
	h := record.Header{WriteTimeMS: record.StartMS(f.sec)}
	if ttl > 0 {
		h.Expire = f.sec + ttl
	}
	var b engine.Batch
	for n := from; n < to; n++ {
		b.PutHeader(keyOf(n), h, []byte("v"))
	}
	require.NoError(f.t, e.Apply(&b))
}

func (f *fixture) remove(e engine.Engine, from, to int) {
	var b engine.Batch
	for n := from; n < to; n++ {
		b.Delete(keyOf(n))
	}
	require.NoError(f.t, e.Apply(&b))
}

// live returns the keys of the first live records of a span at a second.
func live(t *testing.T, e engine.Reader, s kv.Span, reverse bool, sec uint32, most int) (keys []string) {
	it, err := e.NewIter(engine.IterOptions{Lower: s.Lower, Upper: s.Upper, Reverse: reverse, GoneAtMS: record.StartMS(sec)})
	if !assert.NoError(t, err) {
		return nil
	}
	defer it.Close()
	var p engine.Page
	for len(keys) < most && assert.NoError(t, it.Next(most-len(keys), 1<<20, &p)) && p.Len() > 0 {
		for i := range p.Len() {
			if h, _, _ := record.Decode(p.Value(i)); !h.ExpiredAt(sec) {
				keys = append(keys, string(p.Key(i)))
			}
		}
	}
	return keys
}

// cost returns the entries that a read of some records goes over, once all surveys have ended.
func (f *fixture) cost(reverse bool, most, want int) int {
	f.Wait()
	f.below.entries.Store(0)
	require.Len(f.t, live(f.t, f.Engine, kv.SpanOf(hashKey, nil), reverse, f.sec, most), want)
	return int(f.below.entries.Load())
}

type opener struct{ engine.Opener }

func (o opener) Open(dir string, options engine.Options) (engine.Engine, error) {
	e, err := o.Opener.Open(dir, options)
	if err != nil {
		return nil, err
	}
	return Over(e), nil
}

func TestConformance(t *testing.T) {
	skip.IfShort(t)
	enginetest.Run(t, opener{mem.Opener{}})
}

// No read comes before the one that is measured, as on a follower that has just been elected.
func TestWritesAloneRevealTheGaps(t *testing.T) {
	skip.IfShort(t)
	const n = 20_000
	for name, history := range map[string]func(f *fixture){
		"queue": func(f *fixture) {
			f.put(f, 0, 100, 0)
			for i := 0; i < n; i += 500 {
				f.put(f, i+100, i+600, 0)
				f.remove(f, i, i+500)
				f.Wait()
			}
		},
		"queue of single items": func(f *fixture) {
			f.put(f, 0, 100, 0)
			for i := range 64 * 50 {
				f.put(f, i+100, i+101, 0)
				f.remove(f, i, i+1)
			}
		},
		"newest deleted": func(f *fixture) {
			f.put(f, 0, n, 0)
			require.NoError(t, f.Flush())
			f.remove(f, 100, n)
		},
		"range": func(f *fixture) {
			f.put(f, 0, n, 0)
			var b engine.Batch
			b.DeleteRange(keyOf(0), keyOf(n))
			require.NoError(t, f.Apply(&b))
			f.put(f, n/2, n/2+100, 0)
		},
		"time series": func(f *fixture) {
			for i := 0; i < n; i += 500 {
				f.sec++
				f.put(f, i, i+500, 1)
				f.Wait()
			}
			f.sec++
			f.put(f, n, n+100, 5)
			f.put(f, n, n+100, 5)
			f.put(f, n, n+100, 5)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			history(f)
			require.Less(t, f.cost(false, n, 100), 300)
			require.Less(t, f.cost(true, n, 100), 300)
		})
	}
}

// The dead entries were there before the index, as after a restart.
func TestOneReadRevealsAGap(t *testing.T) {
	skip.IfShort(t)
	const n = 10_000
	for _, reverse := range []bool{false, true} {
		f := newFixture(t)
		f.put(f.below, 0, n, 0)
		f.put(f.below, n, 2*n, 1)
		f.remove(f.below, 0, n)
		f.put(f.below, 2*n, 3*n, 0)
		f.remove(f.below, 2*n+10, 3*n)
		f.sec++
		require.Greater(t, f.cost(reverse, n, 10), 2*n)
		require.Less(t, f.cost(false, n, 10), 50)
		require.Less(t, f.cost(true, n, 10), 50)
		require.Len(t, live(t, f.Engine, kv.SpanOf(hashKey, nil), reverse, f.sec-1, 2*n), n+10, "an earlier time sees the expired records")
	}
}

func TestIngestedRecordsAreNotSkipped(t *testing.T) {
	f := newFixture(t)
	f.put(f, 0, 1000, 0)
	f.remove(f, 0, 1000)
	require.Zero(t, f.cost(false, 1, 0))
	var b engine.Batch
	b.PutHeader(keyOf(500), record.Header{}, nil)
	path := t.TempDir() + "/table.sst"
	require.NoError(t, engine.WriteTable(f, path, &b))
	require.NoError(t, f.Ingest([]string{path}))
	f.cost(false, 1, 1)
}

func TestRandomWritesChangeNoResult(t *testing.T) {
	skip.IfShort(t)
	const n = 2000
	f, rnd := newFixture(t), rand.New(rand.NewPCG(1, 2))
	for range 1500 {
		from := rnd.IntN(n)
		to := from + 1 + rnd.IntN(2)*rnd.IntN(300)
		switch rnd.IntN(12) {
		case 0, 1:
			f.put(f, from, to, uint32(rnd.IntN(4)))
		case 2, 3, 4:
			f.remove(f, from, to)
		case 5:
			f.sec++
		case 6:
			var b engine.Batch
			b.DeleteRange(keyOf(from), keyOf(to))
			b.PutHeader(keyOf(from+rnd.IntN(300)), record.Header{}, nil)
			require.NoError(t, f.Apply(&b))
		case 7:
			if rnd.IntN(20) == 0 {
				require.NoError(t, f.Flush())
			}
		default:
			s, reverse, sec := kv.Span{Lower: keyOf(from / 2), Upper: keyOf(2 * to)}, rnd.IntN(2) == 0, f.sec-uint32(rnd.IntN(2)*rnd.IntN(8))
			require.Equal(t, live(t, f.below, s, reverse, sec, n), live(t, f.Engine, s, reverse, sec, n))
		}
	}
	require.False(t, f.index.empty())
}

// Each batch moves the only record to another place, mostly into a gap.
func TestReadersSeeWholeBatches(t *testing.T) {
	f, rnd := newFixture(t), rand.New(rand.NewPCG(3, 4))
	f.put(f, 0, 1, 0)
	var readers sync.WaitGroup
	var done atomic.Bool
	for _, reverse := range []bool{false, true} {
		readers.Go(func() {
			for !done.Load() && assert.Len(t, live(t, f.Engine, kv.SpanOf(hashKey, nil), reverse, f.sec, 2), 1) {
			}
		})
	}
	for at, i := 0, 0; i < 3000; i++ {
		var b engine.Batch
		b.Delete(keyOf(at))
		at = rnd.IntN(500)
		b.PutHeader(keyOf(at), record.Header{}, nil)
		assert.NoError(t, f.Apply(&b))
	}
	done.Store(true)
	readers.Wait()
}

func TestIndexKeepsTheGapsInUse(t *testing.T) {
	var x index
	span := func(n int) kv.Span { return kv.Span{Lower: keyOf(2 * n), Upper: keyOf(2*n + 1)} }
	for n := range 20_000 {
		x.fill(span(n), 0, minWeight, 0)
		require.Equal(t, []kv.Span{span(0)}, x.within(span(0), n%2 == 0, 0))
		require.LessOrEqual(t, x.bytes, maxBytes)
	}
	require.Empty(t, x.within(span(1), false, 0))
}

func TestRecentExpiriesStayOutOfALongGap(t *testing.T) {
	var x index
	all := kv.Span{Lower: keyOf(0), Upper: keyOf(100)}
	for n := 1; n <= 100; n++ {
		x.fill(kv.Span{Lower: all.Lower, Upper: keyOf(n)}, uint64(n)*1000-1, minWeight, uint64(n)*1000)
	}
	require.Len(t, x.within(all, false, 100_000), 3)
	require.True(t, slices.Equal(keyOf(99), x.within(all, true, 99_000)[0].Upper))
}
