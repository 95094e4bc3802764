package arion

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func (p peer) duplicate(slot int32, changes []byte) *arion.DuplicateResponse {
	return ask(p, frame.RPCArionDuplicate, &arion.DuplicateRequest{Slot: slot, Table: 5, Changes: changes}, arion.NewDuplicateResponse())
}

// foreignPut is a write of another cluster to the hash key "a", which lies in the lower half.
func foreignPut(slots key.Slots, written time.Time) []byte {
	c := feed.Change{Kind: feed.Put, Key: key.AppendStored(nil, []byte("a"), nil), Value: []byte("v"), TimeMS: uint64(written.UnixMilli())}
	return (&kv.Duplicate{Table: 5, Slots: slots, Page: c.AppendTo(nil, 1)}).AppendTo(nil)
}

func TestSenderFindsTheShardsBySlot(t *testing.T) {
	p, _ := connect(t, gatetest.Options{Shards: 2})
	for slot, first := range map[int32]int32{0: 0, 0x7fff: 0, 0x8000: 0x8000, 0xffff: 0x8000} {
		got := p.duplicate(slot, nil)
		require.Equal(t, []int32{first, first + 0x8000}, []int32{got.FirstSlot, got.EndSlot}, slot)
		require.EqualValues(t, 1, got.Table, "the random number, by which it knows a table that was made anew")
	}
}

func TestSenderIsToldWhyAPageWasNotTaken(t *testing.T) {
	root, ada := connect(t, gatetest.Options{Shards: 2})
	lower, now := key.PartitionSlots(0, 2), time.Now()
	for want, got := range map[code.Code]*arion.DuplicateResponse{
		code.ChildRegistered:   root.duplicate(0, foreignPut(key.AllSlots, now)), // it has missed a split
		code.Busy:              root.duplicate(0, foreignPut(lower, now.Add(time.Hour))),
		code.InvalidParameters: root.duplicate(0x8000, foreignPut(key.PartitionSlots(1, 2), now)),
		code.ACLDeny:           ada.duplicate(0, foreignPut(lower, now)),
	} {
		require.Equal(t, want, got.Err.Code(), got.Hint)
		require.NotEmpty(t, got.Hint)
	}
	require.False(t, root.get("a").Record.Exists)

	written := now.Add(-time.Minute)
	require.Equal(t, code.OK, root.duplicate(0, foreignPut(lower, written)).Err.Code())
	require.Equal(t, written.UnixMilli(), root.get("a").Record.WriteTimeMs, "conflicts are decided by it")
}
