package render

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/arionkv/arion/shell/cells"
)

// What is printed for programs is read back by the usual parsers.
func FuzzParsersReadTheOutput(f *testing.F) {
	for _, value := range []string{"", "a,b", `"`, `\"`, "x\r\ny", "hex:61", " a: #b", "\xff\x00", "\x7f", "\u0085", "\u2028", "\uffff"} {
		f.Add([]byte(value))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		output := func(format Format) []byte {
			out, _ := printed(t, Printer{Format: format, Bytes: Quoted}, Shape{Columns: Columns("n", "value")}, Summary{}, []any{1, Bytes(value)})
			return []byte(out)
		}
		type row struct{ Value struct{ UTF8, B64 string } }
		var fromJSON row
		var fromYAML []row
		require.NoError(t, json.Unmarshal(output(JSONL), &fromJSON))
		if utf8.Valid(value) {
			require.Equal(t, string(value), fromJSON.Value.UTF8)
		} else {
			require.Equal(t, base64.StdEncoding.EncodeToString(value), fromJSON.Value.B64)
		}
		require.NoError(t, yaml.Unmarshal(output(YAML), &fromYAML))
		require.Equal(t, []row{fromJSON}, fromYAML)

		rows, err := csv.NewReader(bytes.NewReader(output(CSV))).ReadAll()
		require.NoError(t, err)
		want := strings.ReplaceAll(cells.Defuse(string(value)), "\r\n", "\n") // as encoding/csv reads it
		if !cells.IsText(value) {
			want = "b64:" + base64.StdEncoding.EncodeToString(value)
		}
		require.Equal(t, want, rows[1][1])
	})
}

func TestFailureAfterRows(t *testing.T) {
	for _, format := range Formats {
		for _, view := range []View{{}, {Sort: "name"}} {
			var out, errs bytes.Buffer
			r := (&Printer{Out: &out, Err: &errs, Format: format, View: view}).Begin(Shape{Columns: Columns("name")})
			require.NoError(t, r.Row("first"))
			require.NoError(t, r.Fail(Failure{What: "broken"}, 0))
			require.Contains(t, out.String(), "first", format)
			if format == JSON {
				require.True(t, json.Valid(out.Bytes()))
				require.Contains(t, out.String(), `"ok":false`)
				continue
			}
			require.NotContains(t, out.String(), "broken", format)
			require.Contains(t, errs.String(), "broken", format)
			require.Equal(t, format == JSONL, json.Valid(errs.Bytes()), format)
		}
	}
}

// A scan of a large table with --like or --columns must neither wait for its end nor be held in memory.
func TestOnlySortingHoldsRowsBack(t *testing.T) {
	var out bytes.Buffer
	p := &Printer{Out: &out, Format: Plain, View: View{Like: regexp.MustCompile("^a$"), Columns: []string{"n"}}}
	r := p.Begin(Shape{Columns: Columns("key", "n")})
	require.NoError(t, r.Row(Bytes("b"), 1))
	require.NoError(t, r.Row(Bytes("a"), 2))
	require.Equal(t, "2\n", out.String())
}

func TestTableThatIsTooWideLosesNothing(t *testing.T) {
	shape, row := Shape{Columns: Columns("name", "n", "+note")}, []any{"größer", 10, "wide only"}
	for width, want := range map[int]string{10: "name     n\ngrößer  10\n", 9: "--- row 1\nname : größer\nn    : 10\n"} {
		out, _ := printed(t, Printer{Format: Table, Width: width}, shape, Summary{}, row)
		require.Equal(t, want, out)
	}
}
