package fault

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCodesSurviveTheWire(t *testing.T) {
	for c := Unknown; c <= Unavailable; c++ {
		got := Parse(Text(fmt.Errorf("table a: %w", Errorf(c, "[%d] is wrong", 7))))
		require.Equal(t, &Error{Code: c, Hint: "table a: [7] is wrong"}, got)
	}
}

func TestTextWithoutAKnownCode(t *testing.T) {
	for text, hint := range map[string]string{
		"": "", "no plan": "no plan", "[::1]:80] is down": "[::1]:80] is down", "[from_the_future] no": "no", "[ok] no": "no",
	} {
		require.Equal(t, &Error{Code: Unknown, Hint: hint}, Parse(text))
	}
}

func TestWrapKeepsTheCause(t *testing.T) {
	require.NoError(t, Wrap(Invalid, nil))
	require.Equal(t, OK, Of(nil))
	require.Equal(t, Unknown, Of(io.EOF))
	err := Errorf(StoreFailed, "read: %w", io.EOF)
	require.Equal(t, StoreFailed, Of(err))
	require.ErrorIs(t, err, io.EOF)
}
