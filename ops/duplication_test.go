package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A switch goes by Whole. A parent that has not heard of its split must not make up for a silent shard.
func TestOverlapDoesNotHideASilentShard(t *testing.T) {
	const quarter = key.SlotCount / 4
	parent, child, third := key.Slots{To: 2 * quarter}, key.Slots{From: quarter, To: 2 * quarter}, key.Slots{From: 2 * quarter, To: 3 * quarter}
	require.False(t, SumDuplications([]Duplication{{Slots: parent}, {Slots: child}, {Slots: third}})[0].Whole)
}
