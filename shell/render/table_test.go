package render

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLayoutOfTables(t *testing.T) {
	for _, tc := range []struct {
		name  string
		width int
		rows  [][]any
		want  string
	}{
		{name: "no rows have no header"},
		{name: "a missing first value leaves numbers on the right", rows: [][]any{{nil, "x"}, {100, "y"}}, want: "  a  b\n  -  x\n100  y\n"},
		{name: "digits in a string are text", rows: [][]any{{"7", "x"}, {"100", "y"}}, want: "a    b\n7    x\n100  y\n"},
		{name: "a newline makes no second row", rows: [][]any{{"x\ny", ""}}, want: "a     b\nx\\ny\n"},
		{name: "wide characters on a screen", width: 80, rows: [][]any{{"日本", "x"}}, want: "a     b\n日本  x\n"},
		{name: "wide characters in a pipe", rows: [][]any{{"日本", "x"}}, want: "a   b\n日本  x\n"},
		{name: "one long row turns all of them", width: 5, rows: [][]any{{1, 2}, {3, 400}}, want: "--- row 1\na : 1\nb : 2\n--- row 2\na : 3\nb : 400\n"},
	} {
		out, _ := printed(t, Printer{Format: Table, Width: tc.width}, Shape{Columns: Columns("a", "b")}, Summary{}, tc.rows...)
		assert.Equal(t, tc.want, out, tc.name)
	}
}

// Scans describe their rows with a Line, and rely on no format keeping them in memory.
func TestRowsWithALineAreWrittenAtOnce(t *testing.T) {
	shape := Shape{Columns: Columns("v"), Line: func(p *Printer, row []any) string { return p.Text(row[0]) }}
	for _, format := range Formats {
		var out bytes.Buffer
		require.NoError(t, (&Printer{Out: &out, Format: format}).Begin(shape).Row("first"))
		require.Contains(t, out.String(), "first", format)
	}
}
