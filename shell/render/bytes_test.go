package render

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/parse"
)

// Whichever form is chosen for bytes, a CSV cell is one line that import decodes to the same bytes.
func FuzzCellsParseBackInEveryForm(f *testing.F) {
	for _, value := range []string{"", "a\tb\n", `\t`, `\\"`, "hex:", "b64:YQ==", "\xff"} {
		f.Add([]byte(value))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, form := range []ByteForm{Quoted, EscapeAll, Hex, Base64} {
			cell := (&Printer{Bytes: form}).cell(Bytes(value))
			require.False(t, strings.ContainsAny(cell, "\t\r\n"), form)
			got, err := parse.Field(cell)
			require.NoError(t, err, form)
			require.Equal(t, string(value), string(got), form)
		}
	})
}

// Cut keeps as many whole characters as fit, and its note accounts for all other bytes.
func TestCutAtEveryLength(t *testing.T) {
	const text = "😀a€é😀"
	for limit := 1; limit < len(text); limit++ {
		want := strings.ToValidUTF8(text[:limit], "")
		head, note := Cut([]byte(text), limit)
		require.Equal(t, want, string(head))
		require.Equal(t, fmt.Sprintf("... (+%d B)", len(text)-len(want)), note)
	}
	_, note := Cut([]byte(text), len(text))
	require.Empty(t, note, "a value that just fits")

	head, _ := Cut(bytes.Repeat([]byte{0x80}, 100), 50)
	require.GreaterOrEqual(t, len(head), 50-utf8.UTFMax, "binary data may have no character to cut at")
}
