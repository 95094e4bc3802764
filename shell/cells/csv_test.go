package cells

import (
	"bytes"
	"encoding/csv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/oddtext"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func TestQuickTestsAndCellsAgreeWithThePlainRules(t *testing.T) {
	skip.IfShort(t)
	r := seed.Rand(t)
	isControl := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\n\r", r) }
	for range 30_000 {
		b, comma := oddtext.Bytes(r), ",\t"[r.IntN(2)]
		s, text := Style{KeepFormulas: r.IntN(3) == 0, Terminal: r.IntN(3) == 0}, string(b)
		require.Equal(t, utf8.Valid(b) && !bytes.ContainsFunc(b, isControl), IsText(b), "%q", b)
		require.Equal(t, s.Prints(b) && (!s.KeepFormulas || Restore(text) == text), s.Keeps(b), "%q", b)
		if !s.KeepFormulas {
			text = Defuse(text)
		}
		require.Equal(t, text != string(b), s.Defuses(b), "%q", b)

		var want strings.Builder
		w := csv.NewWriter(&want)
		w.Comma = rune(comma)
		require.NoError(t, w.WriteAll([][]string{{"a", text}}))
		require.Equal(t, want.String(), string(s.AppendCell([]byte{'a', comma}, b, comma))+"\n", "%q", b)
	}
}
