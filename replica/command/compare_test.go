package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestPiece(t *testing.T) {
	encoded, slots := []byte{0, 0, 1, 2, 0, 1, 0, 0}, key.Slots{From: 258, To: key.SlotCount}
	require.Equal(t, encoded, AppendPiece(nil, slots))
	got, err := DecodePiece(encoded)
	require.NoError(t, err)
	require.Equal(t, slots, got)
	for _, bad := range [][]byte{encoded[1:], make([]byte, 8), AppendPiece(nil, key.Slots{To: key.SlotCount + 1})} {
		_, err := Decode(append(AppendHeader(nil, Header{Kind: KindCompare}), bad...))
		require.ErrorIs(t, err, ErrCorrupt)
	}
}
