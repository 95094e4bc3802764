package read

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

func largeRecords(t *testing.T, n int) (v View, keys [][]byte) {
	var b engine.Batch
	for i := range n {
		keys = append(keys, digestKey(0, byte(i)))
		b.PutHeader(keys[i], record.Header{}, make([]byte, largeRecord))
	}
	return View{Engine: engineWith(t, &b), Slots: key.AllSlots}, keys
}

func TestGetManyHandsLargeRecordsBack(t *testing.T) {
	v, keys := largeRecords(t, 2*firstChunk)
	for source, want := range map[Source]int{v.Engine: firstChunk, narrow{v.Engine, 1}: 0} {
		var answered, left []int
		v.Engine = source
		new(Reader).GetMany(v, keys, new(kv.Record), func(i int, _ kv.Status, _ error) { answered = append(answered, i) }, func(i int) { left = append(left, i) })
		require.Len(t, answered, want)
		require.Len(t, left, len(keys)-want)
		require.IsIncreasing(t, append(answered, left...), "each is dealt with once")
	}
}

func TestLookupFallsBackToSingleRecords(t *testing.T) {
	v, keys := largeRecords(t, 5)
	v.Engine = narrow{v.Engine, 1}
	rows, err := new(Reader).Query(v, &kv.Lookup{Keys: keys, Want: kv.Want{As: keysOnly{}}})
	require.NoError(t, err)
	defer rows.Release()
	require.Equal(t, slices.Concat(keys...), rows.Encoded.AppendTo(nil))
}

// Else one large record would keep all gets of a shard in the process's queue for good.
func TestShardRecoversFromALargeRecord(t *testing.T) {
	v, keys := largeRecords(t, 1)
	var r Reader
	for _, k := range [][]byte{keys[0], keys[0], digestKey(1, 1)} {
		_, status, err := r.Get(v, k, nil, new(kv.Record))
		require.NoError(t, err)
		_, isLarge := r.Large()
		require.Equal(t, status == kv.OK, isLarge)
		require.Empty(t, large, "the place is given back")
	}
}

func TestOnlyGetsOfLargeRecordsTakeAPlace(t *testing.T) {
	for size, places := range map[int64]int{0: 0, largeRecord - 1: 0, largeRecord: 1} {
		var r Reader
		r.pace.record.Store(size)
		entered := r.pace.enter()
		require.Len(t, large, places)
		r.pace.leave(entered)
		_, isLarge := r.Large()
		require.Equal(t, entered, isLarge)
	}
}

// The gate asks Large before it reads the records that were handed back, to reserve memory for them.
func TestRefusedBatchMarksTheRecordsAsLarge(t *testing.T) {
	var r Reader
	r.GetMany(View{Engine: narrow{}, Slots: key.AllSlots}, [][]byte{digestKey(0, 0), digestKey(0, 1)}, new(kv.Record), nil, func(int) {})
	_, isLarge := r.Large()
	require.True(t, isLarge)
}
