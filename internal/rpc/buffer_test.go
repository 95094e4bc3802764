package rpc

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

// A pooled buffer was cut to the length of its last frame, and the input buffer is overwritten by the
// next read. Neither may show in a request.
func TestFrameIsCopiedWholeAtTheEdgesOfEachClass(t *testing.T) {
	for _, class := range frameClasses {
		for _, n := range []int{class - 1, class, class + 1} {
			want := bytes.Repeat([]byte{byte(n) | 0x10}, n)
			input := bytes.Clone(want)
			buf := newFrameBuf(input)
			clear(input)
			require.True(t, bytes.Equal(want, buf.b), "%d bytes", n)
			buf.release()
		}
	}
}
