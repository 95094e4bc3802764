package command

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForgetWithAStamp(t *testing.T) {
	want := Forget{Version: 1, Bytes: 2, StampMS: 3}
	encoded := want.AppendTo(nil)
	require.Equal(t, "000000000000000100000000000000020000000000000003", hex.EncodeToString(encoded))
	got, err := DecodeForget(encoded)
	require.NoError(t, err)
	require.Equal(t, want, got)
	for _, bad := range [][]byte{encoded[:23], append(encoded, 0), make([]byte, 24)} {
		_, err := DecodeForget(bad)
		require.ErrorIs(t, err, ErrCorrupt)
	}
}

func FuzzDecodeForget(f *testing.F) {
	f.Add(Forget{Version: 1, Bytes: 2}.AppendTo(nil))
	f.Add(Forget{Version: 1, Bytes: 2, StampMS: 3}.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := DecodeForget(b)
		if err != nil {
			require.ErrorIs(t, err, ErrCorrupt)
			return
		}
		require.Equal(t, b, got.AppendTo(nil), "the encoding is unique")
	})
}
