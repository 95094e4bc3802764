package shard

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
)

func TestSplitHalvesTheSizeBeforeAnyCompaction(t *testing.T) {
	opener, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	defer opener.Close()
	e, err := opener.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	defer e.Close()
	var b engine.Batch
	value := make([]byte, 8<<10)
	for i := range 256 {
		_, _ = rand.Read(value) // never fails
		b.Put([]byte{byte(i), 0, 0, 0}, value)
		b.Put(apply.ChangesKey(uint64(i+1)), value)
	}
	require.NoError(t, e.Apply(&b))
	require.NoError(t, e.Flush())
	for slots, records := range map[key.Slots]int{key.AllSlots: 256, {To: 0x8000}: 128, {From: 0x8000, To: 0xc000}: 64} {
		require.InEpsilon(t, records*len(value), ownBytes(e, e.Stats().SizeBytes, slots), 0.1, slots)
	}
}

// flatRows is a Sizer whose rows have no overhead.
type flatRows struct {
	engine.Engine
	sizes map[string]uint64
}

func (e flatRows) SizeOf(lower, upper []byte) (sum uint64) {
	for k, n := range e.sizes {
		if string(lower) <= k && k < string(upper) {
			sum += n
		}
	}
	return sum
}

func TestIndexEntriesAreSharedOutLikeTheirRecords(t *testing.T) {
	e := flatRows{sizes: map[string]uint64{"\x10\x00": 100 << 30, "\x90\x00": 300 << 30, string(apply.AppendIndexEntry(nil, 7, nil, nil)): 800 << 30}}
	for slots, want := range map[key.Slots]uint64{key.AllSlots: 1200 << 30, {To: 0x8000}: 300 << 30, {From: 0x8000, To: 0xc000}: 900 << 30} {
		require.Equal(t, want, ownBytes(e, 1200<<30, slots), slots)
	}
}
