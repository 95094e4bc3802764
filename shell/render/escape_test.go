package render

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/oddtext"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func plainIsHidden(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) }

func plainSafeJSON(encoded []byte) (safe string) {
	for _, r := range string(encoded) {
		if !plainIsHidden(r) {
			safe += string(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			safe += fmt.Sprintf(`\u%04x`, unit)
		}
	}
	return safe
}

func plainQuoted(b []byte) string {
	text, afterSymbol := "", false
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		switch joins := r == joiner && afterSymbol && beginsSymbol(b[size:]); {
		case strings.ContainsRune("\"\\\n\t\r", r):
			text += strconv.Quote(string(r))[1:3]
		case joins || (unicode.IsPrint(r) && utf8.Valid(b[:size])):
			text += string(r)
		default:
			text += string(appendHexEscapes(nil, b[:size]))
		}
		afterSymbol, b = unicode.In(r, unicode.So, unicode.Sk, unicode.Mn), b[size:]
	}
	return `"` + text + `"`
}

func TestRuneSetsEqualUnicodesTables(t *testing.T) {
	for r := range rune(unicode.MaxRune + 1) {
		if hidden.has(r) != plainIsHidden(r) || (printable().has(r) || r == ' ') != unicode.IsPrint(r) {
			t.Fatalf("%U is in the wrong set", r)
		}
	}
}

func TestEscapesAgreeWithThePlainRules(t *testing.T) {
	skip.IfShort(t)
	r := seed.Rand(t)
	for range 10_000 {
		b, text := oddtext.Bytes(r), oddtext.Text(r)
		quoted := plainQuoted(b)
		require.Equal(t, "x"+quoted, string(AppendQuoted([]byte("x"), b)))
		require.Equal(t, unquoter.Replace(quoted[1:len(quoted)-1]), SafeText(string(b)))
		require.Equal(t, unquoter.Replace(scriptMarksRestorer.Replace(quoted[1:len(quoted)-1])), safeProse(b))

		encoded, err := json.Marshal(text)
		require.NoError(t, err)
		require.Equal(t, plainSafeJSON(encoded), string(AppendSafeJSON(nil, encoded)))
		require.Equal(t, plainSafeJSON(encoded), string(AppendJSONString(nil, []byte(text), true)))
		require.Equal(t, storedText(text), JSONCell(encoded))
		for _, value := range []any{Bytes(b), storedText(b), json.Number(text), nil} {
			require.Equal(t, plainSafeJSON(encodeJSON(jsonValue(value))), string(appendJSON(nil, value)), "%#v", value)
		}
	}
}
