package key

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// What clients and storage say of a place must agree for every number of partitions.
func TestPartitionsAreRangesOfSlots(t *testing.T) {
	hashes := []uint64{0, 1, 0xffff, 0x8000, 0x1234}
	for i := range 500 {
		hashes = append(hashes, Hash([]byte{byte(i), byte(i >> 8), 'k'}, nil))
	}
	for count := int32(1); count <= SlotCount; count *= 2 {
		for _, h := range hashes {
			index, slot := PartitionIndex(h, count), SlotOf(h)
			require.Equal(t, index, PartitionAt(slot, count))
			require.True(t, PartitionSlots(index, count).Has(slot), "hash %x of %d", h, count)
		}
	}
	for _, count := range []int32{1, 2, 8, 4096, SlotCount} {
		ranges := make([]Slots, count)
		for i := range ranges {
			ranges[i] = PartitionSlots(int32(i), count)
			require.True(t, ranges[i].Valid())
		}
		slices.SortFunc(ranges, func(a, b Slots) int { return int(a.From) - int(b.From) })
		next := uint32(0)
		for _, r := range ranges {
			require.Equal(t, next, r.From)
			next = r.To
		}
		require.EqualValues(t, SlotCount, next)
	}
	// Doubling cuts in two.
	half := PartitionSlots(3, 8)
	require.Equal(t, Slots{half.From, half.From + 4096}, PartitionSlots(3, 16))
	require.Equal(t, Slots{half.From + 4096, half.To}, PartitionSlots(3+8, 16))
}

func TestStoredKeys(t *testing.T) {
	stored := AppendStored(nil, []byte("hkey1"), []byte("s"))
	require.Equal(t, unhex(t, "c6 f1 00 05 68 6b 65 79 31 73"), stored)
	require.Equal(t, stored, AppendPlaced(nil, Append(nil, []byte("hkey1"), []byte("s"))))
	slot, hashKey, sortKey, err := DecodeStored(stored)
	require.NoError(t, err)
	require.Equal(t, []any{uint16(0xc6f1), "hkey1", "s"}, []any{slot, string(hashKey), string(sortKey)})
	for _, bad := range [][]byte{nil, {1}, {1, 2}, {1, 2, 0}, {1, 2, 0, 5, 'a'}, {0xff, 0xff, 0xff, 0xff, 's'}} {
		_, _, _, err := DecodeStored(bad)
		require.ErrorIs(t, err, ErrMalformed)
		require.Equal(t, []byte("x"), AppendPlaced([]byte("x"), bad[min(2, len(bad)):]))
	}
}

func TestBounds(t *testing.T) {
	low := AppendStored(nil, []byte("hkey1"), nil) // slot c6f1
	for _, tc := range []struct {
		s    Slots
		owns bool
	}{{AllSlots, true}, {Slots{0, 0xc6f1}, false}, {Slots{0, 0xc6f2}, true}, {Slots{0xc6f1, SlotCount}, true}, {Slots{0xc6f2, SlotCount}, false}} {
		lower, upper := tc.s.Bounds()
		require.Equal(t, tc.owns, tc.s.Owns(low), "%v", tc.s)
		require.Equal(t, tc.owns, bytes.Compare(lower, low) <= 0 && bytes.Compare(low, upper) < 0, "%v", tc.s)
	}
	require.False(t, AllSlots.Owns([]byte{0}))
	last := append([]byte{0xff, 0xff}, Append(nil, bytes.Repeat([]byte{0xff}, MaxHashKeyLen), []byte{0xff})...)
	require.Negative(t, bytes.Compare(last, StoredEnd))
}

func TestRangesOfSlotsAgainstTheirMembers(t *testing.T) {
	var ranges []Slots
	for n := range uint32(25) {
		s := Slots{SlotCount - 3 + n/5, SlotCount - 3 + n%5}
		if s.Valid() {
			ranges = append(ranges, s)
		}
	}
	require.Len(t, ranges, 6, "the last three slots make so many ranges")
	for _, outer := range ranges {
		for _, inner := range ranges {
			all := true
			for slot := inner.From; slot < inner.To; slot++ {
				all = all && outer.Owns([]byte{byte(slot >> 8), byte(slot)})
			}
			require.Equal(t, all, outer.Holds(inner), "%v and %v", outer, inner)
		}
	}
}
