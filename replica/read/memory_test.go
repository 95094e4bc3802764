package read

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// partlyCached answers so many accesses from memory, and refuses the rest. Its pages have ten rows at most.
type partlyCached struct {
	engine.Engine
	left int
}

func (e *partlyCached) access() error {
	if e.left--; e.left < 0 {
		return engine.ErrNotInMemory
	}
	return nil
}

func (e *partlyCached) GetFromMemory(k, dst []byte) ([]byte, bool, error) { return e.Get(k, dst) }

func (e *partlyCached) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	if err := e.access(); err != nil {
		return err
	}
	return e.MultiGet(keys, p)
}

func (e *partlyCached) NewIter(o engine.IterOptions) (engine.Iter, error) {
	it, err := e.Engine.NewIter(o)
	return partlyCachedIter{it, e}, err
}

func (e *partlyCached) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) {
	return atRest{&Memory{Engine: e}}, nil
}

type partlyCachedIter struct {
	engine.Iter
	engine *partlyCached
}

func (it partlyCachedIter) Next(maxRows, maxBytes int, p *engine.Page) error {
	if err := it.engine.access(); err != nil {
		p.Reset()
		return err
	}
	return it.Iter.Next(min(maxRows, 10), maxBytes, p)
}

// keyLog is an Encoder with a side effect.
type keyLog struct{ keys [][]byte }

func (*keyLog) Overhead() int { return 0 }

func (l *keyLog) AppendRecord(dst, k []byte, _ *kv.Record) []byte {
	l.keys = append(l.keys, bytes.Clone(k))
	return dst
}

// queryMemoryFirst runs a query as the gate does, with so many accesses in memory.
func queryMemoryFirst(t *testing.T, r *Reader, v View, q kv.Query, cached int) kv.Rows {
	e := v.Engine.(engine.Engine)
	v.Engine = &Memory{Engine: &partlyCached{e, cached}}
	rows, err := r.Query(v, q)
	if metDisk(err) {
		v.Engine = &Disk{e}
		rows, err = r.Query(v, q)
	}
	require.NoError(t, err)
	return rows
}

func TestUnrepeatableReadShowsEachRecordOnceWhereverItMeetsTheDisk(t *testing.T) {
	v, span := indexed(t), kv.Span{Upper: key.StoredEnd}
	// Each makes a query, and a function that moves it past an incomplete page.
	for name, start := range map[string]func(*keyLog) (kv.Query, func(kv.Rows)){
		"range": func(l *keyLog) (kv.Query, func(kv.Rows)) {
			q := &kv.Range{Span: span, Want: kv.Want{As: l}}
			return q, func(rows kv.Rows) { require.Positive(t, rows.Count); q.Lower = rows.Next }
		},
		"reverse range": func(l *keyLog) (kv.Query, func(kv.Rows)) {
			q := &kv.Range{Span: span, Reverse: true, Want: kv.Want{As: l}}
			return q, func(kv.Rows) { q.Upper = l.keys[len(l.keys)-1] }
		},
		"filter that rejects all": func(l *keyLog) (kv.Query, func(kv.Rows)) {
			q := &kv.Range{Span: span, Where: func(k []byte, _ *kv.Record) bool { return l.AppendRecord(nil, k, nil) != nil }}
			return q, func(rows kv.Rows) { q.Lower = rows.Next }
		},
		"index": func(l *keyLog) (kv.Query, func(kv.Rows)) {
			q := findAges(0, 3)
			q.As = l
			return q, func(rows kv.Rows) { q.At = rows.Last }
		},
		"lookup": func(l *keyLog) (kv.Query, func(kv.Rows)) {
			q := &kv.Lookup{Want: kv.Want{As: l}}
			for i := range 1024 {
				q.Keys = append(q.Keys, digestKey(byte(i), byte(i/256)))
			}
			return q, func(kv.Rows) {
				last := l.keys[len(l.keys)-1]
				q.Keys = q.Keys[1+slices.IndexFunc(q.Keys, func(k []byte) bool { return bytes.Equal(k, last) }):]
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			read := func(cached int) (keys [][]byte, pages int) {
				var l keyLog
				q, advance := start(&l)
				for pages = 1; ; pages++ {
					rows := queryMemoryFirst(t, new(Reader), v, q, cached)
					if rows.Status == kv.OK {
						return l.keys, pages
					}
					require.Equal(t, kv.Incomplete, rows.Status)
					advance(rows)
				}
			}
			want, pages := read(0)
			require.NotEmpty(t, want)
			require.Equal(t, 1, pages)
			for cached := 1; cached < 4; cached++ {
				got, n := read(cached)
				require.Equal(t, want, got, cached)
				pages = max(pages, n)
			}
			require.Greater(t, pages, 1, "no read has ended at the disk")
		})
	}
}

func TestScanThatMeetsTheDiskKeepsItsCursor(t *testing.T) {
	v, r := indexed(t), &Reader{Contexts: NewContextTable(ContextOptions{}).Shard(1)}
	whole, err := r.Query(v, &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Want: kv.Want{As: keysOnly{}}})
	require.NoError(t, err)
	var got []byte
	var q kv.Query = &kv.Range{Span: kv.Span{Upper: key.StoredEnd}, Open: true, Want: kv.Want{As: keysOnly{}, MaxRows: 100}}
	for batch := 0; q != kv.Resume(0); batch++ {
		if batch > 1 {
			cached := v
			cached.Engine = &Memory{Engine: v.Engine.(engine.Engine)}
			_, err := r.Query(cached, q)
			require.ErrorIs(t, err, engine.ErrNotInMemory, "once it has needed the disk, it is not tried in memory")
		}
		rows := queryMemoryFirst(t, r, v, q, []int{1000, 2}[min(batch, 1)])
		require.Equal(t, kv.OK, rows.Status)
		got, q = rows.Encoded.AppendTo(got), rows.Open
	}
	require.Equal(t, whole.Encoded.AppendTo(nil), got)
	require.Zero(t, r.Contexts.Len())
}

// onDisk has no record in memory.
type onDisk struct{ *partlyCached }

func (onDisk) GetFromMemory(_, dst []byte) ([]byte, bool, error) {
	return dst, false, engine.ErrNotInMemory
}

func TestShardIsColdUntilManyGetsInARowAreInMemory(t *testing.T) {
	v, r := indexed(t), new(Reader)
	e := v.Engine.(engine.Engine)
	get := func(src Source, times int) (err error) {
		for v.Engine = src; times > 0; times-- {
			_, _, err = r.Get(v, digestKey(1, 0), nil, new(kv.Record))
		}
		return err
	}
	require.ErrorIs(t, get(&Memory{Engine: e, RowCacheOnly: true}, 1), engine.ErrNotCached)
	require.False(t, r.Cold())

	require.ErrorIs(t, get(&Memory{Engine: onDisk{&partlyCached{Engine: e}}}, 1), engine.ErrNotInMemory)
	require.NoError(t, get(&Disk{e}, 2*coldLookups))
	require.NoError(t, get(&Memory{Engine: e}, coldLookups-1))
	require.True(t, r.Cold())
	require.NoError(t, get(&Memory{Engine: e}, 1))
	require.False(t, r.Cold())
}
