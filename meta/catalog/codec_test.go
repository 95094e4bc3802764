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
		require.ErrorContains(t, err, "start the server with the newer release")
	}
}

func TestLengthsAndEnumerationsAreNotTakenOnTrust(t *testing.T) {
	body := func(c Command, numbers ...uint64) []byte {
		b := []byte{commandFormat, byte(kindOf(c))}
		for _, n := range numbers {
			b = binary.AppendUvarint(b, n)
		}
		return b
	}
	for name, b := range map[string][]byte{
		"string":                  body(new(NameCluster), 1<<62),
		"list":                    body(new(ConfirmLeaders), 1<<62),
		"map":                     body(new(NotePositions), math.MaxUint64),
		"state that would wrap":   body(new(SetMeta), 1, 256+uint64(MetaRemoved)),
		"text of another package": body(new(ChangeAccess), 1, '{'),
		"unknown inner command":   body(new(WithEvents), 0, 127),
	} {
		_, err := Decode(b)
		require.ErrorIs(t, err, ErrMalformed, name)
	}
}

// What a command carries stays in the catalog, while the entry belongs to the raft library.
func TestCommandDoesNotAliasItsEntry(t *testing.T) {
	for _, c := range filledCommands(counting()) {
		b := Encode(c)
		decoded, err := Decode(b)
		require.NoError(t, err)
		clear(b)
		require.Equal(t, Encode(c), Encode(decoded), "%T", c)
	}
}
