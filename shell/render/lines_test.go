package render

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// NO_COLOR switches Terminal off, but the screen still obeys control bytes in a value.
func TestRawOutputIsEscapedOnEveryTerminal(t *testing.T) {
	screen := func() (int, int) { return 80, 24 }
	for name, tc := range map[string]struct {
		Printer
		row, alone string
	}{
		"pipe":     {Printer{Format: Plain}, "k\t\x1b[2J\n", "\x1b[2J"},
		"terminal": {Printer{Format: Plain, Screen: screen, Terminal: true}, "k\t\\x1B[2J\n", "k\t\\x1B[2J\n"},
		"NO_COLOR": {Printer{Format: Plain, Screen: screen}, "k\t\\x1B[2J\n", "k\t\\x1B[2J\n"},
	} {
		for alone, want := range map[int]string{0: tc.row, 2: tc.alone} {
			out, _ := printed(t, tc.Printer, Shape{Columns: Columns("key", "value"), Alone: alone}, Summary{}, []any{Bytes("k"), Bytes("\x1b[2J")})
			require.Equal(t, want, out, name)
		}
	}
}

func TestResultsWithoutRows(t *testing.T) {
	for format, want := range map[Format]struct{ emptyList, fields string }{
		CSV: {"key\n", "n\n7\n"}, JSONL: {"", `{"n":7}` + "\n"}, YAML: {"", "- n: 7\n"}, Plain: {"", "7\n"},
	} {
		end := Summary{Text: "for people", Fields: []Field{{"n", 7}}}
		out, _ := printed(t, Printer{Format: format}, Shape{Columns: Columns("key")}, end)
		require.Equal(t, want.emptyList, out, format)
		out, _ = printed(t, Printer{Format: format}, Shape{}, end)
		require.Equal(t, want.fields, out, format)
	}
}

// Readers of CSV skip blank lines, so a row of one empty cell must not be printed as one.
func TestRowOfOneEmptyCellIsStillARow(t *testing.T) {
	out, _ := printed(t, Printer{Format: CSV}, Shape{Columns: Columns("v")}, Summary{}, []any{Bytes("")}, []any{"a"}, []any{nil})
	rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	require.NoError(t, err)
	require.Equal(t, [][]string{{"v"}, {""}, {"a"}, {""}}, rows)
}

func TestYAMLQuotesNamesThatItWouldMisread(t *testing.T) {
	for name, want := range map[string]string{
		"# sold": `"# sold"`, "Order #": `"Order #"`, "a: b": `"a: b"`, "No": `"No"`, "2019": `"2019"`, "@id": `"@id"`,
		"sum(items[*].n)": "sum(items[*].n)", "$hash_key": "$hash_key", "Unit price": "Unit price",
	} {
		out, _ := printed(t, Printer{Format: YAML}, Shape{Columns: Columns(name)}, Summary{}, []any{1}, []any{2})
		require.Equal(t, "- "+want+": 1\n- "+want+": 2\n", out)
	}
}

func TestFieldsKeepTheSpacesOfOtherScripts(t *testing.T) {
	for field, want := range map[string]string{
		`"a\u3000b"`: "a\u3000b", "[\"a\u00a0b\"]": "[\"a\u00a0b\"]",
		`"\\xE3\\x80\\x80"`: `\xE3\x80\x80`, `"\u001b\u202e"`: `\x1B\xE2\x80\xAE`,
	} {
		require.Equal(t, want, new(Printer).Text(JSONCell([]byte(field))))
	}
}
