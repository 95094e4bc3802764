package duplicate

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

type storedCursors map[uint64][]byte

func (s storedCursors) Sent(id uint64) ([]byte, error) { return s[id], nil }

func (storedCursors) Destination() shard.Destination {
	return shard.Destination{Slots: key.Slots{From: 100, To: 200}, History: 7}
}

func TestDeliveredIsTheVersionOfTheSlowestDuplication(t *testing.T) {
	at := func(version uint64, change func(*cursor)) []byte {
		c := cursor{Table: 1, At: feed.Position{History: 7, Version: version}, Slots: key.AllSlots}
		change(&c)
		return c.encode()
	}
	unchanged, both := func(*cursor) {}, []setting.Duplication{{ID: 1}, {ID: 2}}
	require.EqualValues(t, 30, Delivered(storedCursors{1: at(30, unchanged), 2: at(40, unchanged)}, both))
	require.Equal(t, uint64(math.MaxUint64), Delivered(storedCursors{1: at(30, unchanged)}, nil), "it was removed")
	for name, second := range map[string][]byte{
		"never started":          nil,
		"starting again":         at(40, func(c *cursor) { *c = c.anew() }),
		"copying":                at(40, func(c *cursor) { c.Copying = true }),
		"before shard recover":   at(40, func(c *cursor) { c.At.History = 6 }),
		"of a split's left half": at(40, func(c *cursor) { c.Slots.To = 100 }),
	} {
		require.Zero(t, Delivered(storedCursors{1: at(30, unchanged), 2: second}, both), name)
	}
}
