package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const restampBytes = "\x00\x00\x00\x00\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x03abc\x00\x00\x00\x02de"

func TestRestampFormat(t *testing.T) {
	r := Restamp{AfterMS: 9, ToMS: 5, Keys: [][]byte{[]byte("abc"), []byte("de")}}
	require.Equal(t, restampBytes, string(r.AppendTo(nil)))
	got, err := DecodeRestamp([]byte(restampBytes))
	require.NoError(t, err)
	require.Equal(t, r, got)
	for _, cut := range []int{0, 15, 18, 22, len(restampBytes) - 1} {
		_, err := DecodeRestamp([]byte(restampBytes[:cut]))
		require.ErrorIs(t, err, ErrCorrupt, cut)
	}
}

func FuzzRestamp(f *testing.F) {
	f.Add([]byte(restampBytes))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := DecodeRestamp(b); err == nil {
			require.Equal(t, b, r.AppendTo(nil))
		}
	})
}
