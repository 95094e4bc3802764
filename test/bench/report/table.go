// Package report turns the results of benchmarks into medians and tables of Markdown.
package report

import (
	"fmt"
	"slices"
	"strings"
)

// Table is a table in Markdown, whose first column names the rows.
type Table struct {
	heads []string
	rows  [][]string
}

const separator = " | "

// NewTable begins a table. The heads are separated by " | ".
func NewTable(heads string) *Table { return &Table{heads: strings.Split(heads, separator)} }

// Addf appends a row, whose cells are separated by " | ".
func (t *Table) Addf(format string, args ...any) {
	t.rows = append(t.rows, strings.Split(fmt.Sprintf(format, args...), separator))
}

// Set fills a cell. Rows and columns appear in the order in which they are first named.
func (t *Table) Set(row, column, text string) {
	if !slices.Contains(t.heads, column) {
		t.heads = append(t.heads, column)
	}
	i := slices.IndexFunc(t.rows, func(cells []string) bool { return cells[0] == row })
	if i < 0 {
		i = len(t.rows)
		t.rows = append(t.rows, []string{row})
	}
	t.rows[i] = t.padded(t.rows[i])
	t.rows[i][slices.Index(t.heads, column)] = text
}

func (t *Table) padded(row []string) []string {
	return append(row, slices.Repeat([]string{"–"}, max(0, len(t.heads)-len(row)))...)
}

// String returns the lines of the table, or nothing if it has no row.
func (t *Table) String() string {
	if len(t.rows) == 0 {
		return ""
	}
	text := "| " + strings.Join(t.heads, separator) + " |\n|---|" + strings.Repeat("---:|", len(t.heads)-1) + "\n"
	for _, row := range t.rows {
		text += "| " + strings.Join(t.padded(row), separator) + " |\n"
	}
	return text
}
