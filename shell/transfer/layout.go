package transfer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Layout describes how a CSV file or a sheet is being read. It is the zero value for other formats and for
// files that contain no text.
type Layout struct {
	// Delimiter is the cell separator, followed by a space if the cells are padded with spaces.
	Delimiter  string   `json:"delimiter,omitempty"`
	Sheet      string   `json:"sheet,omitempty"`
	HeaderLine int64    `json:"header_line,omitempty"` // 0 if --column_names supplies the names
	Columns    []string `json:"columns,omitempty"`
	// RepeatsKey is true if several columns have the same name as the key column, so that no flag can select
	// it.
	RepeatsKey bool `json:"repeats_key,omitempty"`
}

// asTextReader returns the textReader underlying r, or nil if r's format is not row-based.
func asTextReader(r Reader) *textReader {
	if l, ok := r.(*libraryReader); ok {
		return &l.textReader
	}
	t, _ := r.(*textReader)
	return t
}

// LayoutOf returns the layout of the file that r reads.
func LayoutOf(r Reader) (l Layout) {
	t := asTextReader(r)
	if t == nil {
		return l
	}
	var h *header
	switch rows := t.rows.(type) {
	case *csvRows:
		h, l.Delimiter = rows.header, string(rows.delimiter)
		if rows.skipBefore {
			l.Delimiter += " "
		}
	case *sheetRows:
		h = rows.header
		l.Sheet, _ = rows.sheet.Name()
	}
	if h == nil {
		return Layout{}
	}
	if len(t.ColumnNames) == 0 {
		l.HeaderLine = h.line
	}
	for i, c := range h.cells {
		l.Columns = append(l.Columns, h.columns[i].name)
		l.RepeatsKey = l.RepeatsKey || (c.folded == t.key.folded && h.columns[i] != c.column)
	}
	return l
}

// Common returns a layout with only the properties that l and other share.
func (l Layout) Common(other Layout) Layout {
	if l.Delimiter != other.Delimiter {
		l.Delimiter = ""
	}
	if l.Sheet != other.Sheet {
		l.Sheet = ""
	}
	if l.HeaderLine != other.HeaderLine {
		l.HeaderLine = 0
	}
	if !slices.Equal(l.Columns, other.Columns) {
		l.Columns = nil
	}
	l.RepeatsKey = l.RepeatsKey || other.RepeatsKey
	return l
}

// Flags returns the command-line flags that would select this layout explicitly. It omits anything that the
// format or the given options already determine.
func (l Layout) Flags(f Format, given *Options) (words []string) {
	if l.Sheet != "" && given.Sheet == "" {
		words = append(words, "--sheet", l.Sheet)
	}
	if l.Delimiter != "" && given.Delimiter == 0 && !f.hasBackslashes() {
		words = append(words, "--delimiter", strings.ReplaceAll(l.Delimiter, "\t", "tab"))
	}
	if l.HeaderLine > 0 && given.HeaderLine == 0 {
		words = append(words, "--header_line", strconv.FormatInt(l.HeaderLine, 10))
	}
	return words
}

func (l Layout) String() string {
	var parts []string
	if l.Sheet != "" {
		parts = append(parts, fmt.Sprintf("sheet %.40q", l.Sheet))
	}
	if l.Delimiter != "" {
		parts = append(parts, fmt.Sprintf("delimiter %q", l.Delimiter[0]))
	}
	if l.HeaderLine > 0 {
		parts = append(parts, fmt.Sprint("header in line ", l.HeaderLine))
	}
	return strings.Join(parts, ", ")
}
