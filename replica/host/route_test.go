package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestRouteFindsTheYoungestShardOfASlot(t *testing.T) {
	made := func(from, to uint32) *Replica { return &Replica{made: key.Slots{From: from, To: to}} }
	parent, child, last := made(0x4000, 0x8000), made(0x6000, 0x8000), made(0xc000, key.SlotCount)
	r := Route{Partitions: 8, shards: []*Replica{parent, child, last}}
	for slot, want := range map[uint16]*Replica{0x3fff: nil, 0x4000: parent, 0x5fff: parent, 0x6000: child, 0x7fff: child, 0x8000: nil, 0xffff: last} {
		require.Same(t, want, r.At(slot), "slot %04x", slot)
	}
	r.shards = []*Replica{parent}
	require.Same(t, parent, r.At(0x6000), "it holds requests until its child is open")
	for partition, exists := range map[int32]bool{-1: false, 0: true, 7: true, 8: false} {
		require.Equal(t, exists, r.Slots(partition).Valid())
	}
}
