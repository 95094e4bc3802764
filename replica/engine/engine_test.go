package engine

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

// The C++ filter is only compared with these two functions, so here is what both must do.
func TestWhatCompactionsMayDrop(t *testing.T) {
	inSlot := func(slot byte) []byte { return append([]byte{0, slot}, make([]byte, IndexedLen-key.SlotLen)...) }
	expired, owned := record.Append(nil, record.Header{Expire: 4}, nil), key.Slots{From: 10, To: 20}
	for _, tc := range []struct {
		name   string
		prefix []byte
		goes   bool
	}{
		{"record", nil, true},
		{"index entry", slices.Concat(IndexPrefix, []byte("id and value")), true},
		{"lock", slices.Concat(TxnPrefix, []byte("l")), true},
		{"change", slices.Concat(LogPrefix, []byte("version")), false},
		{"bookkeeping", slices.Concat(InternalPrefix, []byte("state")), false},
	} {
		for slot, foreign := range map[byte]bool{9: true, 10: false, 19: false, 20: true} {
			k := slices.Concat(tc.prefix, inSlot(slot))
			require.Equal(t, tc.goes && foreign, FilterForeign(k, owned), "%s in slot %d", tc.name, slot)
			require.False(t, FilterForeign(k, key.Slots{}), "nothing has been given up")
			require.Equal(t, tc.goes, FilterDrop(k, expired, 5), tc.name)
			require.False(t, FilterDrop(k, expired, 4), tc.name)
		}
	}
	for slot, foreign := range map[byte]bool{9: true, 10: false, 19: false, 20: true} {
		for keyLen := range 2 * IndexedLen {
			entry := slices.Concat(FieldIndexPrefix, []byte("index id"+"fields"), []byte{0, slot}, make([]byte, keyLen), []byte{0, byte(len("fields"))})
			require.Equal(t, foreign, FilterForeign(entry, owned), "%q", entry)
			require.True(t, FilterDrop(entry, expired, 5))
		}
	}
	for _, withoutSlot := range [][]byte{nil, {0}, FieldIndexPrefix, IndexPrefix, TxnPrefix} {
		require.False(t, FilterForeign(withoutSlot, owned), "%x", withoutSlot)
	}
}

func TestCommonPrefix(t *testing.T) {
	for other, want := range map[string]string{"": "", "x": "", "ab": "ab", "axc": "a", "abc": "abc", "abcd": "abc"} {
		prefix := CommonPrefix([]byte("abc"), []byte(other))
		require.Equal(t, want, string(prefix))
		require.Equal(t, len(prefix), cap(prefix))
	}
}
