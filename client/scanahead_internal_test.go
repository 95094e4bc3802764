package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestEachSlotHasAHashKey(t *testing.T) {
	for slot, k := range hashKeyOfSlot() {
		require.Equal(t, uint16(slot), key.SlotOf(key.Hash(k[:], nil)))
	}
}
