package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/warn"
)

// This file handles files without a header. It applies the names from --column_names, and detects a missing
// header when that flag is absent, so that the first row is not lost.

const adviceOnNoHeader = "for a file without a header, --column_names a,b,c names the columns"

// headerOf builds a header from a list of column names.
func headerOf(names []string, line int64, m *mapper) *header {
	h := &header{row: row{line: line}}
	for _, name := range names {
		h.cells = append(h.cells, cell{column: newColumn(trimName(name))})
	}
	h.nameColumns(m, 0)
	return h
}

// givenHeader returns the header specified by --column_names. The caller passes the file's first non-empty line,
// which determines the delimiter. Unless that line is itself a header, givenHeader pushes it back to the reader,
// so that it is imported as data.
func givenHeader(in *textfile.Reader, first textfile.Piece, candidates string, m *mapper) (*header, error) {
	first.Text = bytes.Clone(first.Text)
	h, want := headerOf(m.ColumnNames, first.Line, m), len(m.ColumnNames)
	var splits, short []*header
	most := 0
	for _, delimiter := range []byte(candidates) {
		split, err := readHeader(in, first, m.newSplitter(delimiter), m)
		if err != nil {
			return nil, err
		}
		most = max(most, split.width())
		switch {
		case split.width() >= want && len(split.cells) <= want:
			splits = append(splits, split)
		case m.Header && split.width() > 1 && split.width() == want-1: // the header may omit the cell above the row names
			short = append(short, split)
		case m.ShortRows && split.width() < want && (split.width() > 1 || len(candidates) == 1):
			short = append(short, split)
		}
	}
	if len(splits) == 0 {
		splits = short
	}
	if len(splits) == 0 {
		advice := adviceOnWidth(most, want)
		if most == 1 && len(candidates) > 1 {
			advice = "; use --delimiter to set the column separator"
		}
		return nil, fmt.Errorf("line %d has %s, but --column_names has %s%s", first.Line,
			plural.Count(most, "cell"), plural.Count(want, "name"), cmp.Or(m.adviceOnCommas(first.Text), advice))
	}
	fitting, err := m.chooseSplit(splits)
	if err != nil {
		return nil, err
	}
	h.splitter = fitting.splitter
	if !m.isReplacedHeader(fitting, h) {
		in.Unread(first)
	} else if _, _, err := fitting.splitRow(in, first); err != nil {
		return nil, err
	}
	return h, h.checkColumns(m)
}

// isReplacedHeader reports whether the first row is a header that --column_names replaces, and should be
// skipped.
func (m *mapper) isReplacedHeader(first, given *header) bool {
	same := slices.EqualFunc(first.cells, given.cells, func(a, b cell) bool { return a.folded == b.folded })
	if same && !m.Header {
		m.warnings.skip(first.line, warn.HeaderSkipped.With())
	}
	if !same && !m.Header && m.mayBeTitle(first, given) {
		m.warnings.add(first.line, warn.PossibleTitle.With())
	}
	return same || m.Header
}

// mayBeTitle reports whether the file's first row may be a title. That is the case if the row's only cell is in
// the key column and does not look like a key. The result is always false for formats that distinguish NULL from
// an empty string, because such files are database dumps, which never have titles.
func (m *mapper) mayBeTitle(first, given *header) bool {
	if len(first.cells) != 1 || len(given.cells) <= 2 || given.cells[0].folded != m.key.folded || m.hasNulls() {
		return false
	}
	text := first.cells[0].name
	return shapeOf(text) == "" || strings.Contains(text, " ")
}

// checkFirstRow compares the header with the next line, to detect a file that has no header. It does not
// consume that line.
func (r *csvRows) checkFirstRow() error {
	if !r.m.doubtsHeader(r.header) {
		return nil
	}
	line, err := r.in.Line(maxLine)
	if err != nil {
		return nil //nolint:nilerr // the next read repeats it
	}
	r.in.Unread(line)
	_ = r.split(line.Text) // on error, the cells split so far are sufficient
	var below []string
	for _, s := range r.spans {
		below = append(below, string(line.Text[s.from:min(s.to, s.from+longestShaped+1)]))
	}
	return r.m.checkHeaderAgainst(r.header, below)
}

// doubtsHeader reports whether any name in the header looks like a data value. Consecutively numbered
// columns, which pandas writes for unnamed columns, do not count.
func (m *mapper) doubtsHeader(h *header) bool {
	if m.Header || len(m.ColumnNames) > 0 || !m.named() || len(h.cells) == 0 {
		return false
	}
	numbered, shaped := !m.guessesHeader() || atoi(h.cells[0].name) <= 1, false
	for i, c := range h.cells {
		numbered = numbered && (c.name == "" || c.name == strconv.Itoa(i+atoi(h.cells[0].name)) || h.cells[0].name == "" && c.name == strconv.Itoa(i-1))
		shaped = shaped || shapeOf(c.name) != ""
	}
	return shaped && !numbered
}

// checkHeaderAgainst compares the header with the cells of the next row, to detect a header that is really data.
// It returns an error if the key column's name follows the same pattern (see shapeOf) as the cell below it. For
// any other column, such a match causes only a warning.
func (m *mapper) checkHeaderAgainst(h *header, below []string) error {
	for i, c := range h.cells[:min(len(h.cells), len(below))] {
		shape := shapeOf(c.name)
		if shape == "" || shape != shapeOf(strings.TrimSpace(below[i])) {
			continue
		}
		if c.folded == m.key.folded {
			return fmt.Errorf("the file seems to have no header: line %d begins with %s, like the rows below it; "+
				"--column_names a,b,c names the columns, and --header confirms that the line is a header", h.line, h.names())
		}
		if !isLabel(c.name) {
			m.warnOfDataAsHeader(h.line)
		}
	}
	return nil
}

func (m *mapper) warnOfDataAsHeader(line int64) {
	m.warnings.add(0, warn.DataAsHeader.With(line))
}

// looksLikeData reports whether row i looks like data rather than a header. The row must contain a number, a
// date, or a string that occurs again in the same column. In addition, the row must not have a text label above
// a column of numbers or dates.
//
// A year or date can also be a column heading. In a row that contains a text label, a year or date therefore
// counts as data only if the cells below it are years or dates too.
func (o outline) looksLikeData(i int) bool {
	r := o[i]
	if r.cell(0) == "" || o.headsValues(i) { // R and pandas leave the first name empty
		return false
	}
	hasName := slices.ContainsFunc(r.cells, func(text string) bool { return text != "" && !isValue(text) })
	for at, text := range r.cells {
		isHeading := hasName && isPeriod(text) && !o[i+1:].columnHasOnly(at, isPeriod)
		if (isValue(text) && shapeOf(text) != "" && !isHeading) || o.recursBelow(i, at) {
			return true
		}
	}
	return false
}

// recursBelow reports whether the cell in the given row and column occurs again further down that column.
// Duplicates of the whole row are ignored.
func (o outline) recursBelow(i, at int) bool {
	text := o[i].cell(at)
	return text != "" && slices.ContainsFunc(o[i+1:], func(r outlineRow) bool {
		return r.cell(at) == text && !slices.Equal(r.cells, o[i].cells)
	})
}

// longestShaped is the maximum length of a cell, in bytes, that shapeOf and the other heuristics examine.
const longestShaped = 100

var (
	digitRuns  = regexp.MustCompile(`\d+`)
	identifier = regexp.MustCompile(`^[[:xdigit:]-]{16,}$`)
	// labels matches the numbers and dates that are commonly used as column headings: years, months and days.
	labels = regexp.MustCompile(`^(\d|1[0-2]|(19|20)\d\d([-/].*)?)$`)
)

// shapeOf reduces text to a pattern that the values of one column typically share, such as "u0" for u17 and
// "@" for an email address. It returns "" for text without digits, which could be either a name or a value.
func shapeOf(text string) string {
	switch {
	case len(text) > longestShaped:
		return ""
	case strings.Index(text, "@") > 0:
		return "@"
	case !digitRuns.MatchString(text):
		return ""
	case identifier.MatchString(text):
		return "identifier"
	}
	return digitRuns.ReplaceAllString(text, "0")
}

func isLabel(name string) bool { return labels.MatchString(name) }

// isPeriod reports whether text is a year, or a date that starts with a year.
func isPeriod(text string) bool { return len(text) >= len("2031") && isLabel(text) }
