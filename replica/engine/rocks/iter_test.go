package rocks

import (
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// A range within one hash key skips tables by their filters. One that only looks so must not.
func TestEveryPairOfBoundsAgainstASortedList(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	var stored []string
	bounds := []string{"\x00", "\x00\x07", "\x00\x07\x00", "\x00\x08"}
	for _, hashKey := range []string{"", "a", "b", "\xff", "a\xff", "b\x00"} {
		prefix := key.Append([]byte{0, 7}, []byte(hashKey), nil)
		keys := []string{string(prefix), string(prefix) + "\xff"}
		require.NoError(t, s.Ingest([]string{tableOf(t, keys...)}))
		next := string(key.Successor(prefix))
		stored, bounds = append(stored, keys...), append(bounds, keys[0], keys[1], next, next+"\x00")
	}
	slices.Sort(stored)
	slices.Sort(bounds)
	bounds = slices.Compact(bounds)
	for i, lower := range bounds {
		for _, upper := range bounds[max(i-1, 0):] { // of the inverted ranges, only the narrowest
			var want []string
			for _, k := range stored {
				if lower <= k && k < upper {
					want = append(want, k)
				}
			}
			for _, reverse := range []bool{false, true} {
				got := keysIn(t, s, engine.IterOptions{Lower: []byte(lower), Upper: []byte(upper), Reverse: reverse})
				require.Equal(t, want, got, "[%q, %q), reverse %v", lower, upper, reverse)
				slices.Reverse(want)
			}
		}
	}
}

// Keys of one hash key are found by walking, the others by lookups.
func TestMultiGetSeesWholeBatches(t *testing.T) {
	for _, step := range []int{100, 1} {
		s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
		var keys [][]byte
		for i := range 40 { // RocksDB looks up 32 at a time
			keys = append(keys, fillKey(i*step))
		}
		var writer sync.WaitGroup
		writer.Go(func() {
			for version := range byte(200) {
				var b engine.Batch
				for _, k := range keys {
					b.Put(k, []byte{version})
				}
				assert.NoError(t, s.Apply(&b))
			}
		})
		var p engine.Page
		for range 200 {
			require.NoError(t, s.MultiGet(keys, &p))
			require.Equal(t, p.Value(0), p.Value(len(keys)-1))
		}
		writer.Wait()
	}
}

// The first Next only positions the iterator. Comparisons of replicas depend on that.
func TestViewIsTakenBeforeTheFirstPage(t *testing.T) {
	s := open(t, newOpener(t, tiny()), t.TempDir())
	require.NoError(t, s.Apply(putsOf("before")))
	it, err := s.NewIter(engine.IterOptions{Reverse: true, Bulk: true})
	require.NoError(t, err)
	defer it.Close()
	require.NoError(t, s.Apply(putsOf("applied")))
	require.NoError(t, s.Ingest([]string{tableOf(t, "ingested")}))
	var rows []string
	require.NoError(t, each(it, into(&rows)))
	require.Equal(t, []string{"before=before"}, rows)
}
