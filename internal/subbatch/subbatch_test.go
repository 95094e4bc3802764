package subbatch

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWrite(t *testing.T) {
	tooLarge := errors.New("too large")
	for _, tc := range []struct {
		items, stored string
		err           error
	}{
		{"", "", nil},
		{"a b c d e f g", "abcdefg", nil},
		{"a b c long e", "abc", tooLarge},
		{"a b ! d", "ab", io.EOF},
	} {
		stored := ""
		written, err := Write(strings.Fields(tc.items), tooLarge, func(some []string) error {
			joined := strings.Join(some, "")
			switch {
			case len(joined) > 3:
				return tooLarge
			case strings.Contains(joined, "!"):
				return io.EOF
			}
			stored += joined
			return nil
		})
		require.ErrorIs(t, err, tc.err)
		require.Equal(t, tc.stored, stored)
		require.Len(t, stored, written)
	}
}
