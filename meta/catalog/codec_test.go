package catalog

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A value that was silently cut to fit would name another table or slot.
func TestValuesOutOfRangeAreMalformed(t *testing.T) {
	withID := func(id int64) []byte {
		return binary.AppendVarint([]byte{commandFormat, byte(kindOf(new(AbandonTable)))}, id)
	}
	withBool := func(b byte) []byte { return []byte{commandFormat, byte(kindOf(new(PutModule))), 0, 0, b} }
	for name, pair := range map[string][2][]byte{
		"high id":       {withID(math.MaxInt32), withID(math.MaxInt32 + 1)},
		"low id":        {withID(math.MinInt32), withID(math.MinInt32 - 1)},
		"trailing byte": {withID(1), append(withID(1), 0)},
		"bool":          {withBool(1), withBool(2)},
		"reason":        {Encode(&AddReplica{Why: ForOperator}), Encode(&AddReplica{Why: ForOperator + 1})},
		"slot":          {Encode(&CreateTable{FirstSlots: []uint32{key.SlotCount}}), Encode(&CreateTable{FirstSlots: []uint32{key.SlotCount + 1}})},
	} {
		_, err := Decode(pair[0])
		require.NoError(t, err, name)
		_, err = Decode(pair[1])
		require.ErrorIs(t, err, ErrMalformed, name)
	}
}

func TestCommandOfANewerReleaseSaysWhatToDo(t *testing.T) {
	for _, b := range [][]byte{{commandFormat + 1, byte(kindOf(new(AbandonTable))), 2}, {commandFormat, 255}} {
		_, err := Decode(b)
		require.ErrorContains(t, err, "start it with the newer release")
	}
}
