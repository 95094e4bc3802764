package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A copy deletes what it lacks, so its range must reach neither other slots nor the shard's own state.
func TestCopyStaysWithinItsSlots(t *testing.T) {
	slots := key.Slots{From: 256, To: key.SlotCount}
	valid := func(from, to []byte) bool {
		d := Duplicate{Table: 1, Slots: slots, Copied: Copied{From: from, To: to}}
		return d.Valid()
	}
	lower, upper := slots.Bounds()
	require.True(t, valid(lower, upper))
	require.False(t, valid([]byte{0, 255}, upper))
	require.False(t, valid(lower, []byte(string(upper)+"z")))
}
