package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestHashRoutesOnlyWithinItsPartition(t *testing.T) {
	partition := key.Slots{From: 0x4000, To: 0x8000}
	for slot, want := range map[uint16]uint16{0x3fff: 0x4000, 0x4001: 0x4001, 0x7fff: 0x7fff, 0x8000: 0x4000} {
		r := Request{Hash: key.HashIn(slot), Keyed: true}
		require.Equal(t, want, r.SlotIn(partition))
		r.Keyed = false // in a scan, clients send the partition's index as the hash
		require.EqualValues(t, 0x4000, r.SlotIn(partition))
	}
}
