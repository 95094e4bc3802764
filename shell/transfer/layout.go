package transfer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// This file decides which row of a CSV file or sheet is the header. Titles and preambles are skipped only if the flags
// or the shape of the rows make them obvious. Anything else is refused, and --header_line settles it.

const (
	// maxTitleLines is the number of rows that are searched for the header.
	maxTitleLines = 30
	// headRows is the number of rows that are examined, so that even the last candidate has rows below it.
	headRows = 2 * maxTitleLines
	// maxHeader is the maximum length of a header line in bytes. It also limits the size of a head.
	maxHeader = 1 << 20
)

// IDColumns lists the columns that can be a document's key if no flag names one and the usual column is absent.
var IDColumns = []string{"id", "_id"}

// A head holds the first rows of a file that are not empty.
type head []headRow

type headRow struct {
	line     int64
	cells    []string // trimmed; trailing blank cells are omitted
	width    int      // number of cells, including trailing blank ones
	afterGap bool     // the line above is empty
	quoted   bool     // the first cell is in quotes
}

// guessesHeader reports whether no flag names a column by which the header can be recognised.
func (m *mapper) guessesHeader() bool {
	return len(m.needed) == 0 || (m.Document && (m.HashKey == "" || m.KeyChosen))
}

// findHeader returns the index of the header, and a refusal if that choice is only a guess. h must not be empty.
func (h head) findHeader(m *mapper) (int, warn.Warning) {
	if m.HeaderLine > 0 || len(m.ColumnNames) > 0 { // the head starts at that line
		return 0, warn.Warning{}
	}
	at, obvious := h.belowTitles(m)
	if !m.guessesHeader() {
		at, obvious = h.rowWithColumns(m, at, obvious)
	} else if m.Header && !h[at].namesKey(m) {
		at = 0
	}
	rival := h.rivalOf(at, m)
	switch {
	case m.Header:
	case h.lacksHeader(at, m):
		return at, warn.AmbiguousHeader.Newf("line %d looks like data rather than a header; --column_names a,b,c "+
			"names the columns of a file without a header, and --header_line %[1]d confirms the header", h[at].line)
	case !obvious:
		return at, twoHeaders(h[0].line, h[at].line)
	case rival > 0:
		return at, twoHeaders(h[at].line, h[rival].line)
	}
	return at, warn.Warning{}
}

func twoHeaders(upper, lower int64) warn.Warning {
	return warn.AmbiguousHeader.Newf("the header could be in line %d or in line %d; choose one with --header_line, "+
		"and if the file has several tables, import each from a file of its own", upper, lower)
}

// belowTitles returns the index of the row at which the table becomes wider than all rows above, or 0 if there is
// none. obvious is false if the rows above could be part of the table.
func (h head) belowTitles(m *mapper) (at int, obvious bool) {
	if h.hasRowNames(0, m) {
		return 0, true
	}
	obvious = true
	reach, width := 0, 0 // of the rows above
	pairs := 0           // the rows above that have several cells
	for i := 1; i < min(len(h)-1, maxTitleLines); i++ {
		if above := h[i-1]; !above.isComment() {
			reach, width = max(reach, h.reach(i-1)), max(width, above.width)
			pairs += min(1, h.reach(i-1)-1)
		}
		r, below := h[i], h[i+1:]
		isWider := func(r headRow) bool { return len(r.cells) > reach || r.width > width }
		if r.isComment() || h.reach(i) <= reach || 2*below.count(isWider) <= len(below) {
			continue
		}
		if r.hasValues() && pairs > 0 { // the header above has columns without names
			continue
		}
		plainTitle := pairs == 0 && (r.filled() > 2 || (reach > 0 && width >= len(r.cells)))
		setApart := plainTitle || r.afterGap || r.namesKey(m) || h.headsValues(i)
		isTable := pairs > 2 && (len(below) <= 2*pairs || 2*reach > len(r.cells))
		at, obvious = i, setApart && !isTable && (!r.hasValues() || h.headsValues(i))
	}
	return at, obvious
}

// reach returns the number of columns that row i extends over. A lone cell counts as one wherever it is, unless it is
// the second of two names, since R and pandas leave the first name empty.
func (h head) reach(i int) int {
	r := h[i]
	secondName := len(r.cells) == 2 && i+1 < len(h) && len(h[i+1].cells) == 2 && h[i+1].cell(0) != ""
	if r.filled() > 1 || secondName {
		return len(r.cells)
	}
	return 1
}

// rowWithColumns returns the index of the row that has the columns which the flags name. It prefers the row that
// belowTitles has returned. If no row has those columns, the result is the row to describe in the error.
func (h head) rowWithColumns(m *mapper, belowTitles int, obvious bool) (int, bool) {
	at := slices.IndexFunc(h[:min(len(h), maxTitleLines)], func(r headRow) bool { return m.isSatisfiedBy(r) })
	if at < 0 || (obvious && at < belowTitles && m.isSatisfiedBy(h[belowTitles])) {
		return belowTitles, true
	}
	// A name can also be a value in the middle of a table: ID is the code of Idaho.
	sameWidth := func(r headRow) bool { return r.filled() >= max(2, h[at].filled()) && !r.isComment() }
	return at, h[at].afterGap || h[:at].count(sameWidth) < 2
}

// rivalOf returns the index of a later row that looks like a header too, or 0 if there is none.
func (h head) rivalOf(at int, m *mapper) int {
	for i := at + 1; i < min(len(h)-1, maxTitleLines); i++ {
		r := h[i]
		if r.filled() < 2 || r.hasValues() || slices.Equal(r.cells, h[at].cells) {
			continue
		}
		if r.afterGap && !h[i+1].afterGap && (h.headsValues(i) || r.namesKey(m)) {
			return i
		}
		if i == at+1 && m.guessesHeader() && !h[at].namesKey(m) && (r.namesKey(m) || h.headsOnlyValues(i)) {
			return i
		}
	}
	return 0
}

// lacksHeader reports whether row i looks like data: it has a number, a date, or a text like those below it, and no
// label above a column of numbers. Years and dates are headings, unless the cells below them are years or dates too.
func (h head) lacksHeader(i int, m *mapper) bool {
	r, below := h[i], h[i+1:]
	numbered := r.cell(0) == "" || (r.cell(0) == "0" && r.cell(1) == "1") // as R and pandas write headers
	named := r.namesKey(m) || (!m.guessesHeader() && shapeOf(m.needed[0].name) == "")
	if numbered || named || h.headsValues(i) {
		return false
	}
	if len(below) == 0 && r.filled() < 2 { // such as the error message of a failed download
		return true
	}
	hasLabel := slices.ContainsFunc(r.cells, isLabel)
	for at, text := range r.cells {
		shape := shapeOf(text)
		recurs := func(other headRow) bool { return other.cell(at) == text && !slices.Equal(other.cells, r.cells) }
		switch {
		case text == "", hasLabel && isPeriod(text) && !below.hasOnly(at, isPeriod):
		case shape != "" && (isValue(text) || below.hasOnly(at, func(s string) bool { return shapeOf(s) == shape })):
			return true
		case slices.ContainsFunc(below, recurs):
			return true
		}
	}
	return false
}

// hasRowNames reports whether the rows below row i start with a name for which row i has no cell, as R's write.table
// writes them. An unquoted comma also makes rows wider than the header, so the file must use quotes or tabs.
func (h head) hasRowNames(i int, m *mapper) bool {
	r, below := h[i], h[i+1:]
	if len(below) == 0 || r.width < 2 || len(r.cells) < r.width || m.format.hasBackslashes() {
		return false
	}
	names := map[string]bool{"": true}
	for _, other := range below {
		if other.width != r.width+1 || names[other.cell(0)] {
			return false
		}
		names[other.cell(0)] = true
	}
	first := fold(r.cell(0))
	startsWithKey := first == m.key.folded || slices.Contains(IDColumns, first)
	filled := below.count(func(other headRow) bool { return len(other.cells) > r.width })
	tabs := m.delimiter == '\t' && !startsWithKey && len(below) > 1
	return 2*filled > len(below) && ((r.quoted && below[0].quoted) || tabs)
}

// headsValues reports whether row i has a label above a column of numbers or dates.
func (h head) headsValues(i int) bool {
	for at, text := range h[i].cells {
		if isLabel(text) && h[i+1:].hasOnly(at, isValue) {
			return true
		}
	}
	return false
}

func (h head) headsOnlyValues(i int) bool {
	for at := range h[i].cells {
		if !h[i+1:].hasOnly(at, isValue) {
			return false
		}
	}
	return true
}

// hasOnly reports whether a column has cells that are not empty, and all of them pass the test.
func (h head) hasOnly(at int, test func(string) bool) (found bool) {
	for _, r := range h {
		if r.cell(at) != "" && !test(r.cell(at)) {
			return false
		}
		found = found || r.cell(at) != ""
	}
	return found
}

func (h head) count(test func(headRow) bool) (n int) {
	for _, r := range h {
		if test(r) {
			n++
		}
	}
	return n
}

func (r headRow) cell(at int) string {
	if at >= len(r.cells) {
		return ""
	}
	return r.cells[at]
}

func (r headRow) filled() (n int) {
	for _, text := range r.cells {
		if text != "" {
			n++
		}
	}
	return n
}

func (r headRow) isComment() bool {
	text := r.cell(0)
	return strings.HasPrefix(text, "# ") || strings.HasPrefix(text, "##") || (text == "#" && len(r.cells) == 1)
}

// namesKey reports whether the row has one of the usual names of a key column.
func (r headRow) namesKey(m *mapper) bool {
	return slices.ContainsFunc(r.cells, func(text string) bool {
		name := fold(text)
		return name == m.UsualKey() || slices.Contains(IDColumns, name)
	})
}

// hasValues reports whether the row has a number or a date that is unlikely to be a column name.
func (r headRow) hasValues() bool {
	return slices.ContainsFunc(r.cells, func(text string) bool { return isValue(text) && !isPeriod(text) })
}

// longestValue is the length in bytes above which a cell is neither a number nor a time.
const longestValue = 64

var (
	// valueText matches numbers, amounts, dates, and common markers for a missing value.
	valueText  = regexp.MustCompile(`^([-+(.\p{Sc} ]*\d[-+\d.,:/%)eETZ\p{Sc}\pZ]*|(?i:n/?a|nan|null)|[-?])$`)
	periodText = regexp.MustCompile(`^(19|20)\d\d([-/].*)?$`)
	digitRuns  = regexp.MustCompile(`\d+`)
	identifier = regexp.MustCompile(`^[[:xdigit:]-]{16,}$`)
)

func isValue(text string) bool { return len(text) <= longestValue && valueText.MatchString(text) }

func isLabel(text string) bool { return text != "" && !isValue(text) }

// isPeriod reports whether text is a year, or a date that starts with a year.
func isPeriod(text string) bool { return periodText.MatchString(text) }

// shapeOf reduces text to a pattern that the values of one column typically share, such as "u0" for u17 and "@" for
// an email address. It returns "" for text without digits, which could be either a name or a value.
func shapeOf(text string) string {
	switch {
	case len(text) > longestValue:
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

// skipsLine reports whether a line that is not empty comes before --header_line. It returns an error if the line that
// this flag names has turned out to be empty.
func (m *mapper) skipsLine(line int64) (bool, error) {
	if line > m.HeaderLine && m.HeaderLine > 0 {
		return false, fmt.Errorf("--header_line is %d, but that line is empty; the next line with text is %d",
			m.HeaderLine, line)
	}
	if line < m.HeaderLine {
		m.warnings.skipped++
	}
	return line < m.HeaderLine, nil
}

// endWithoutHeader returns an error if a file with text has ended before --header_line.
func (m *mapper) endWithoutHeader() error {
	if m.warnings.skipped == 0 {
		return nil
	}
	return fmt.Errorf("--header_line is %d, but the file's text ends before that line", m.HeaderLine)
}

// settleHeader chooses the header among the rows of h, and reports the rows above it. It returns the header and the
// number of h's rows that are not data.
func (m *mapper) settleHeader(h head) (_ *header, consumed int) {
	at, doubt := h.findHeader(m)
	if !doubt.IsZero() {
		m.warnings.add(0, doubt)
	}
	for _, title := range h[:at] {
		m.warnings.skip(title.line, remark("skipped, because it is above the header"))
	}
	if len(m.ColumnNames) > 0 {
		given := m.newHeader(headRow{line: h[0].line, cells: m.ColumnNames})
		isSame := func(a, b string) bool { return fold(a) == fold(b) }
		if m.Header || slices.EqualFunc(h[0].cells, m.ColumnNames, isSame) {
			return given, 1
		}
		return given, 0
	}
	names := h[at]
	if (m.named() || m.takesAll()) && h.hasRowNames(at, m) {
		names.cells, names.width = slices.Concat([]string{""}, names.cells), names.width+1
	}
	return m.newHeader(names), at + 1
}
