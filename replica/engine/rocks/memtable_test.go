package rocks

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func keysOf(t *testing.T, e engine.Engine, o engine.IterOptions) (keys []string) {
	it, err := e.NewIter(o)
	require.NoError(t, err)
	defer it.Close()
	for page := new(engine.Page); ; {
		require.NoError(t, it.Next(1000, 1<<20, page))
		if page.Len() == 0 {
			return keys
		}
		for i := range page.Len() {
			keys = append(keys, string(page.Key(i)))
		}
	}
}

// Keys at the borders of lists and of pages of the directory, shorter than a slot and
// longer than one byte of length, in many versions.
func TestMemtableKeepsOrder(t *testing.T) {
	e := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	r := rand.New(rand.NewPCG(1, 2))
	draw := func() []byte {
		k := make([]byte, 1+r.IntN(3))
		for i := range k {
			k[i] = []byte{0, 1, 2, 3, 4, 0x7f, 0x80, 0xfc, 0xff}[r.IntN(9)]
		}
		return append(k, make([]byte, 200*(r.IntN(8)/7))...)
	}
	model := map[string][]byte{}
	for i := range 1500 {
		var b engine.Batch
		if k, v := draw(), binary.AppendUvarint(nil, uint64(i)); i%5 == 4 {
			b.Delete(k)
			delete(model, string(k))
		} else {
			b.Put(k, v)
			model[string(k)] = v
		}
		require.NoError(t, e.Apply(&b))

		o := engine.IterOptions{Lower: draw(), Upper: draw(), Reverse: i%2 == 0}
		got, _, err := e.Get(o.Lower, nil)
		require.NoError(t, err)
		require.True(t, bytes.Equal(model[string(o.Lower)], got), "%x", o.Lower)
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < string(o.Lower) || k >= string(o.Upper) })
		if o.Reverse {
			slices.Reverse(want)
		}
		require.True(t, slices.Equal(want, keysOf(t, e, o)), "%+v", o)
	}
	require.NoError(t, e.Flush())
	require.Equal(t, slices.Sorted(maps.Keys(model)), keysOf(t, e, engine.IterOptions{}))
}

func TestMemtableIsReadWhileWritten(t *testing.T) {
	const records = 30000
	e := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	var written atomic.Int64
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for i := range uint32(records) {
			var b engine.Batch
			b.Put(binary.BigEndian.AppendUint32(nil, i*2654435761), nil) // all different, all over the slots
			if err := e.Apply(&b); err != nil {
				t.Error(err)
			}
			written.Add(1)
		}
	})
	for before, reverse := 0, false; before < records; reverse = !reverse {
		before = int(written.Load())
		keys := keysOf(t, e, engine.IterOptions{Reverse: reverse})
		if reverse {
			slices.Reverse(keys)
		}
		require.GreaterOrEqual(t, len(keys), before)
		require.True(t, slices.IsSorted(keys))
	}
}

// Batches are searched ahead (Lookahead in memtable.h), whatever their length and content.
func TestMemtableTakesBatches(t *testing.T) {
	e := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	r := rand.New(rand.NewPCG(3, 4))
	model := map[string]bool{}
	for size := range 100 {
		var b engine.Batch
		for range size {
			k := []byte{byte(r.IntN(3)), byte(r.IntN(8)), byte(r.IntN(64))}[:1+min(r.IntN(9), 2)]
			switch kind := r.IntN(100); {
			case kind == 0:
				b.DeleteRange(k, append(slices.Clone(k), 0xff))
				maps.DeleteFunc(model, func(m string, _ bool) bool { return bytes.HasPrefix([]byte(m), k) })
			case kind < 20:
				b.Delete(k)
				delete(model, string(k))
			default:
				b.Put(k, k)
				model[string(k)] = true
			}
		}
		require.NoError(t, e.Apply(&b))
		require.Equal(t, slices.Sorted(maps.Keys(model)), keysOf(t, e, engine.IterOptions{}))
	}
}

// Keys that are searched together may be equal or neighbours, and may differ in any byte of a word.
func TestMemtableTakesBatchesOfSimilarKeys(t *testing.T) {
	e := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	r := rand.New(rand.NewPCG(5, 6))
	model := map[string]byte{}
	for range 200 {
		var b engine.Batch
		stem := append(bytes.Repeat([]byte{0x7f}, 2+r.IntN(24)), byte(r.Uint32()))
		for version := range byte(50) {
			k := append(slices.Clone(stem), bytes.Repeat([]byte{byte(r.IntN(4) << 6)}, r.IntN(10))...)
			b.Put(k, []byte{version})
			model[string(k)] = version
		}
		require.NoError(t, e.Apply(&b))
	}
	require.Equal(t, slices.Sorted(maps.Keys(model)), keysOf(t, e, engine.IterOptions{}))
	for k, version := range model {
		value, _, err := e.Get([]byte(k), nil)
		require.NoError(t, err)
		require.Equal(t, []byte{version}, value)
	}
}
