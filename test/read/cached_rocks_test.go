//go:build cgo

package read_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/engine/rowcache"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// uncached walks over the stored rows, with no help from a cache or from gaps.
type uncached struct{ read.Source }

func (s uncached) NewIter(o engine.IterOptions) (engine.Iter, error) {
	o.Cached, o.Counts, o.GoneAtMS = false, false, 0
	return s.Source.NewIter(o)
}

// Only RocksDB keeps deleted entries, which end the reading of a bundle, and seeks across the sections of a count.
func TestCachedReadsEqualUncachedOnRocks(t *testing.T) {
	skip.IfShort(t)
	c := rocks.DefaultConfig()
	c.BlockCacheBytes, c.MemtablesBytes, c.MemtableBytes = 16<<20, 8<<20, 1<<20
	base, err := rocks.NewOpener(c)
	require.NoError(t, err)
	o, err := rowcache.NewOpener(base, 1<<20)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, o.Close()) })
	below, err := o.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	e := gaps.Over(below)
	t.Cleanup(func() { require.NoError(t, e.Close()) })

	r, nowMS := seed.Rand(t), uint64(record.EpochUnix+1000)*1000
	for round := range 60 {
		rows := []int{20, 400, 5000}[round%3]
		hashKey := fmt.Append(nil, rows)
		require.NoError(t, e.Apply(changeRun(hashKey, r.IntN(rows), r.IntN(rows/2), r.IntN(4), nowMS)))
		if round%20 == 9 {
			require.NoError(t, e.Flush())
		}
		whole := kv.SpanOf(hashKey, nil)
		for range 3 {
			nowMS += r.Uint64N(100)
			for _, q := range []kv.Query{
				&kv.Range{Span: whole, Want: kv.Want{HashKey: hashKey}},
				&kv.Range{Span: whole, Reverse: round%2 == 0, Want: kv.Want{HashKey: hashKey, As: kv.RowEncoder{}, MaxRows: 10}},
				&kv.Inspect{Ops: object.AppendOp(nil, object.CountFields, 0, 0), Want: kv.Want{HashKey: hashKey, As: kv.RowEncoder{}}},
			} {
				require.Equal(t, answerFrom(t, uncached{below}, q, nowMS), answerFrom(t, e, q, nowMS), "round %d: %+v", round, q)
			}
		}
	}
	require.Greater(t, o.Stats().Hits, uint64(120))
}

// changeRun deletes n rows if kind is 0, and otherwise writes them. With kind 1 they expire within seconds.
func changeRun(hashKey []byte, first, n, kind int, nowMS uint64) *engine.Batch {
	var b engine.Batch
	for row := first; row < first+n; row++ {
		k, h := key.AppendStored(nil, hashKey, fmt.Appendf(nil, "%05d", row)), record.Header{Index: nowMS}
		if kind == 0 {
			b.Delete(k)
			continue
		}
		if kind == 1 {
			h.SetExpiry(object.Expiry{OwnMS: nowMS + uint64(row%2000)})
		}
		b.PutHeader(k, h, []byte("v"))
	}
	return &b
}

func answerFrom(t *testing.T, src read.Source, q kv.Query, nowMS uint64) string {
	rows, err := new(read.Reader).Query(read.View{Engine: src, NowMS: nowMS, NowSec: record.SecondsAt(nowMS), Slots: key.AllSlots, Paged: true}, q)
	require.NoError(t, err)
	defer rows.Release()
	var body []byte
	if rows.Encoded != nil {
		body = rows.Encoded.AppendTo(nil)
	}
	return fmt.Sprintf("%d %x", rows.Count, body)
}
