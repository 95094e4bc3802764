package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestOtherHoldersOfASlot(t *testing.T) {
	otherTable, otherSlots := says(4, 0, 0), says(5, 0, 0)
	otherTable.Table, otherSlots.Slots = 9, key.Slots{From: 8, To: 16}
	gossip := heard{says(3, 1, 1), says(1, 1, 1), says(2, 1, 1), says(0, 1, 1), otherTable, otherSlots}
	require.Equal(t, []string{"20", "30"}, gossip.seenBy(10).OtherHolders(0, 7))
}
