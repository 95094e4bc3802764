package parse

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// A cell of a CSV file comes from outside, and must not be able to name a file or standard input.
func TestFieldKnowsOnlyEscapesHexAndBase64(t *testing.T) {
	for _, text := range []string{"file:/etc/passwd", "-", "i64:1", `"a" 'b'; #c`, "${v}", "HEX:61", "\x00a"} {
		got, err := Field(text)
		require.NoError(t, err)
		require.Equal(t, text, string(got))
	}
	for text, want := range map[string]string{"hex:61": "a", "b64:YQ==": "a", `\x68ex:61`: "hex:61", `a\\n\n`: "a\\n\n"} {
		got, err := Field(text)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
	for _, text := range []string{`a\`, `\x6`, `\x+1`, `C:\dir`, "hex:6", "b64:Y"} {
		_, err := Field(text)
		require.Error(t, err, text)
	}
}

func TestPartOfTheInputIsNoValue(t *testing.T) {
	_, err := Bytes("-", io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrClosedPipe)))
	require.ErrorIs(t, err, io.ErrClosedPipe)
}

// Every surrogate would be encoded as U+FFFD, so that different keys became one.
func TestSurrogateEscapesAreRefused(t *testing.T) {
	for _, text := range []string{`\ud800`, `\udfff`, `\ud83d\ude00`} {
		_, err := Line("get " + text)
		require.ErrorContains(t, err, "surrogate")
		_, err = Field(text)
		require.ErrorContains(t, err, "surrogate")
	}
	got, err := Field(`\ud7ff\ue000\ufffd`)
	require.NoError(t, err)
	require.Equal(t, "\ud7ff\ue000\ufffd", string(got))
}
