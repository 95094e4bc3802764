package record

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

var fromAfar = Header{Expire: 1, Index: 2, WriteTimeMS: 3, Origin: Origin{Table: 4, Version: 5}}

func TestLayoutWithAnOrigin(t *testing.T) {
	stored := Append(nil, fromAfar, []byte("v"))
	require.Equal(t, "81"+"00000001"+"0000000000000002"+"000000000003"+"0000000000000004"+"0000000000000005"+"76", hex.EncodeToString(stored))
	require.True(t, Droppable(stored, 2), "it expires like any other")

	h, value, err := Decode(stored[:HeaderLen])
	require.NoError(t, err, "scans of keys fetch no more")
	require.Equal(t, Header{Expire: 1, Index: 2, WriteTimeMS: 3}, h)
	require.Empty(t, value)
	for n := HeaderLen + 1; n < fromAfar.Len(); n++ {
		_, _, err := Decode(stored[:n])
		require.ErrorIs(t, err, ErrMalformed, n)
	}
}

func TestSetWriteTimeChangesNothingElse(t *testing.T) {
	stored, want := Append(nil, fromAfar, []byte("v")), fromAfar
	for _, want.WriteTimeMS = range []uint64{maxWriteTime, 0x010203040506, 0} {
		SetWriteTime(stored, want.WriteTimeMS)
		require.Equal(t, Append(nil, want, []byte("v")), stored)
		require.Equal(t, want.Index, IndexOf(stored))
	}
}
