package repl

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// To the line editor Tab means completion, Ctrl-U deletes the line, and NUL runs it.
func TestPastedControlCharactersAreText(t *testing.T) {
	const value = "a\tb\x15c\x00d\x1b[Ae\nf\ue00a"
	line := pasted("set k s '" + value + "'")
	require.NotRegexp(t, `[\x00-\x1f]`, line)
	require.NotRegexp(t, `[\x00-\x1f]`, string(new(painter).Paint([]rune(line), 0)))
	atPrompt(t, "and are stored", func(t *testing.T, y *typist) {
		y.types(line)
		got, _ := y.kv.Value("temp", []byte("k"), []byte("s"))
		require.Equal(t, value, string(got))
	})
}

// A slow link cuts the input anywhere: within a marker, or between CR and LF.
func TestPasteDoesNotDependOnHowItIsRead(t *testing.T) {
	const sent = "\x1b[A" + pasteBegin + "ä\r\n\nb\r" + pasteEnd + "\t\r" + pasteBegin + "\n" + pasteEnd
	want := strings.ReplaceAll("\x1b[Aä||b|\t\r|", "|", string(lineEnd))
	for i := range len(sent) {
		for k := i; k < len(sent); k++ {
			got, err := io.ReadAll(iotest.OneByteReader(&pasteReader{in: &pieces{[]string{sent[:i], sent[i:k], sent[k:]}}}))
			require.NoError(t, err)
			require.Equal(t, want, string(got), "cut at %d and %d", i, k)
		}
	}
}

// The line editor takes both NUL and the end of its input for Enter.
func TestHalfTypedLineDoesNotRun(t *testing.T) {
	atPrompt(t, "after Ctrl-Space or a hangup", func(t *testing.T, y *typist) {
		y.keys.in = &pieces{[]string{"set k s ha\x00"}}
		half, err := io.ReadAll(&y.keys)
		require.NoError(t, err)
		assert.Equal(t, "set k s ha", string(half))
		y.types(string(half))
		require.Zero(t, y.kv.Len("temp"))
	})
}
