package transfer

import (
	"fmt"
	"regexp"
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
}

// Report describes how a file has been read so far.
type Report struct {
	Layout Layout
	// Mapped and Skipped count the rows that were converted to records, and those that were skipped. All other rows
	// were headers, were empty, or were returned as a *Malformed.
	Mapped, Skipped int64
	// OwnKeys is true if the keys are those of a table, whose order needs no check. Whole is true if the file is an
	// export of whole records in a format that people do not edit, and so needs no check at all. Both are known once
	// the first record has been read.
	OwnKeys, Whole bool
}

// ReportOf returns the report of a reader that NewReader has returned.
func ReportOf(r Reader) Report {
	t, ok := r.(interface{ report() Report })
	if !ok { // a binary export or an RDB file
		return Report{OwnKeys: true, Whole: true}
	}
	return t.report()
}

func (t *textReader) report() Report {
	r := Report{Mapped: t.mapped, Skipped: t.warnings.skipped, OwnKeys: t.ownKeys, Whole: t.wholeExport}
	var h *header
	switch rows := t.rows.(type) {
	case *csvRows:
		h, r.Layout.Delimiter = rows.header, string(rows.delimiter)
		if rows.skipBefore {
			r.Layout.Delimiter += " "
		}
	case *sheetRows:
		h = rows.header
		r.Layout.Sheet, _ = rows.sheet.Name()
	}
	if h == nil {
		r.Layout = Layout{}
		return r
	}
	r.Whole = false
	if len(t.ColumnNames) == 0 {
		r.Layout.HeaderLine = h.line
	}
	for _, c := range h.columns[:len(h.cells)] {
		if c.name != "" {
			r.Layout.Columns = append(r.Layout.Columns, c.name)
		}
	}
	return r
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

var plainWord = regexp.MustCompile(`^[-\w.][-\w.,=]*$`)

// CommandLine joins words into a line that both a POSIX shell and Arion's prompt read as those words.
func CommandLine(words []string) string {
	words = slices.Clone(words)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
