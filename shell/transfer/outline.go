package transfer

import (
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// A flag that names the key column also identifies the header. If there is no such flag, the code in this
// file guesses the header from the shape of the first rows. The result does not depend on the key that the
// import chooses afterwards.

// IDColumns lists the columns that an import tries as a document's key if the data model's usual key column
// is absent.
var IDColumns = []string{"id", "_id"}

// outlineRows is the number of rows that are examined to guess the header. It is twice the maximum number of
// title lines. Even a header that follows that many title lines can thus be compared with about as many data
// rows.
const outlineRows = 2 * maxTitleLines

// outline holds the first non-empty rows of a CSV file or sheet. It is used to guess the header.
type outline []outlineRow

type outlineRow struct {
	line     int64
	cells    []string // trimmed and truncated; trailing blank cells are omitted
	width    int      // number of cells, including trailing blank ones
	afterGap bool     // the line above is empty
	spaced   bool     // a space follows the first delimiter
}

// guessesHeader reports whether no flag identifies the header.
func (m *mapper) guessesHeader() bool {
	return len(m.ColumnNames) == 0 && m.takesAll() && (m.HashKey == "" || m.KeyChosen)
}

// UsualKey returns the name of the column in which export writes the key for the data model.
func (o *Options) UsualKey() string {
	if o.Model == setting.ModelRecords {
		return "hash_key"
	}
	return "key"
}

func shortCell[T string | []byte](text T) string {
	return strings.Clone(trimName(string(text[:min(len(text), longestShaped+1)])))
}

// withoutMargin removes the leading columns that are empty in all rows.
func (o outline) withoutMargin() outline {
	margin := maxColumns
	for _, r := range o {
		margin = min(margin, max(0, slices.IndexFunc(r.cells, func(text string) bool { return text != "" })))
	}
	for i := range o {
		o[i].cells, o[i].width = o[i].cells[margin:], o[i].width-margin
	}
	return o
}

// header returns the index of the header row. It is the first row, unless there is evidence of a title or
// preamble.
func (o outline) header(m *mapper) int { return o.findHeader(m, true) }

func (o outline) findHeader(m *mapper, withRivals bool) int {
	if m.HeaderLine > 0 { // the outline starts at that line
		return 0
	}
	first := 0
	for i, r := range o[:min(len(o), maxTitleLines)] {
		switch {
		case len(r.cells) < 2:
		case r.keyIndex(m) >= 0 && (i == 0 || o.namesKey(i, m)):
			return i
		case i == 0 || m.Header:
		case o[:i].allSingle() && o.followsTitles(i):
			first = i
		case !o.followsPreamble(i):
		case withRivals:
			first = o.rivalOf(first, i, m)
		default:
			first = i
		}
	}
	if len(o) > 0 && len(o[first].cells) == 1 { // a single-column list of keys can also have a title
		for i, r := range o[:min(len(o), maxTitleLines)] {
			if len(r.cells) == 1 && r.keyIndex(m) == 0 && (i == 0 || o.namesKey(i, m)) {
				return i
			}
		}
	}
	return first
}

// namesKey reports whether row i is the header. The row must contain the name of a key column, such as "ID".
// That alone does not prove that the row is a header, because the same text can be data: ID is also the code for
// Idaho.
func (o outline) namesKey(i int, m *mapper) bool {
	at := o[i].keyIndex(m)
	needsKey := !m.Document && m.KeyPrefix == ""
	switch {
	case fold(o[i].cells[at]) == recordHeader[0] && (i == 1 || needsKey): // hash_key is unlikely to occur as data
		return true
	case o[:i].allSingle() && len(o[i].cells) > 1:
		return i == 1 || needsKey || o.isWiderThanAbove(i) || o.followsTitles(i)
	case o.isAmongCodes(i, at):
		return !m.Header && o.signsOfPreamble(i, at) > 1
	case o.isWiderThanAbove(i):
		return true
	case o[i].hasValues(), m.Header && !needsKey:
		return false
	}
	hasDigits := func(text string) bool { return shapeOf(text) != "" }
	if needsKey || o[i+1:].columnHasOnly(at, hasDigits) || o.signsOfPreamble(i, at) > 0 {
		return true
	}
	return !o.isInsideTable(i) && (o.isSetOff(i) || o.headsValues(i))
}

// isInsideTable reports whether row i appears to be in the middle of a table: the rows above it look like a
// header and data rows of the same width. Introductory "label,value" lines also have two columns. If the width
// is two, the second column must therefore contain numbers or dates both above and below row i.
func (o outline) isInsideTable(i int) bool {
	width := len(o[i].cells)
	if i < 2 || o[0].hasValues() || o[0].filled() < width || o[1].filled() < width {
		return false
	}
	return width > 2 || slices.Concat(o[1:i], o[i+1:]).columnHasOnly(1, isValue)
}

// skipWarning returns the warning for the skipped lines above the header. It suggests --header if that flag
// would make the first line the header.
func (o outline) skipWarning(m *mapper) warn.Warning {
	insisting := *m
	insisting.Header = true
	if o.header(&insisting) == 0 {
		return warn.AboveLaterHeader.With()
	}
	return warn.AboveGuessedHeader.With()
}

// isAmongCodes reports whether the cell at the given row and column index looks like one of a column of codes,
// such as state abbreviations. The cell must have the same letter case as the other cells in the column. It must
// also have the same length as the other cells, unless they are all in upper case.
func (o outline) isAmongCodes(i, at int) bool {
	isLower := func(text string) bool { return text == strings.ToLower(text) }
	name := o[i].cells[at]
	return len(o[0].cells) >= len(o[i].cells) && o[1:].columnHasOnly(at, func(text string) bool {
		alike := len(text) == len(name) || (i > 1 && text == strings.ToUpper(text))
		return alike && isLower(text) == isLower(name) && shapeOf(text) == ""
	})
}

// followsTitles reports whether row i is a header below title lines. Row i must be the first row that has
// several cells. A false result means that the file has a single column with a header, and that row i is a data
// row which happens to contain a delimiter or a remark.
func (o outline) followsTitles(i int) bool {
	r, below := o[i], o[i+1:]
	switch {
	case len(r.cells) == 2 && r.hasValues():
		return false
	case o.isSetOff(i), o.headsValues(i) && o.isWiderThanAbove(i):
		return true
	case o[0].width >= len(r.cells): // a spreadsheet has padded the title with empty cells
		return i == 1 || len(r.cells) > 2 || o.isWiderThanAbove(i)
	}
	return len(below) > 0 && 5*below.count(r.fits) >= 4*len(below)
}

// followsPreamble reports whether row i is a header below preamble lines such as "Source,World Bank".
func (o outline) followsPreamble(i int) bool {
	if o[i].hasValues() || o[:i].allSingle() {
		return false
	}
	if o.isWiderThanAbove(i) {
		return 2*o[:i].mostFilled() <= o[i].filled() || o.headsValues(i) || o.isSetOff(i)
	}
	// Two multi-cell rows above could already be a table, in which case row i would be the start of its
	// summary.
	mayBeTable := func(r outlineRow) bool { return len(r.cells) > 1 && !r.isComment() }
	return o.isSetOff(i) && o.headsValues(i) && o[:i].count(mayBeTable) < 2
}

// isWiderThanAbove reports whether row i, and most rows below it, have more cells than any row above it.
func (o outline) isWiderThanAbove(i int) bool {
	above := o[:i].mostFilled()
	isWider := func(r outlineRow) bool { return r.filled() > above || r.width > o[:i].widest() }
	return o[i].filled() > above && 2*o[i+1:].count(isWider) > len(o[i+1:])
}

// isSetOff reports whether row i starts a block of rows after an empty line or after comment lines.
func (o outline) isSetOff(i int) bool {
	return i+1 < len(o) && ((o[i].afterGap && !o[i+1].afterGap) || o[:i].count(outlineRow.isComment) == i)
}

// headsValues reports whether row i has a text label in a column that contains only numbers or dates below that
// row.
func (o outline) headsValues(i int) bool {
	for at, name := range o[i].cells {
		if name != "" && !isValue(name) && o[i+1:].columnHasOnly(at, isValue) {
			return true
		}
	}
	return false
}

// columnHasOnly reports whether the given column has at least one non-empty cell and all its non-empty cells
// pass the test.
func (o outline) columnHasOnly(at int, test func(string) bool) (found bool) {
	for _, r := range o {
		if r.cell(at) != "" && !test(r.cell(at)) {
			return false
		}
		found = found || r.cell(at) != ""
	}
	return found
}

func (o outline) count(test func(outlineRow) bool) (n int) {
	for _, r := range o {
		if test(r) {
			n++
		}
	}
	return n
}

func (o outline) allSingle() bool {
	return !slices.ContainsFunc(o, func(r outlineRow) bool { return len(r.cells) > 1 })
}

func (o outline) mostFilled() (most int) {
	for _, r := range o {
		most = max(most, r.filled())
	}
	return most
}

func (o outline) widest() (most int) {
	for _, r := range o {
		most = max(most, r.width)
	}
	return most
}

// settle chooses the header and returns its line number. It warns if the header looks like data, or if a
// later row could also be the header.
func (o outline) settle(m *mapper) int64 {
	chosen := o.header(m)
	if o[chosen].keyIndex(m) < 0 {
		o.warnOfRivals(chosen, m)
	} else if m.KeyPrefix == "" {
		return o[chosen].line
	}
	if !o[:chosen].allSingle() || (len(o[chosen].cells) == 1 && !m.Header) {
		m.countedSince(countsSettledHeaders)
	}
	if !m.Header && o[chosen].keyIndex(m) < 0 && o.looksLikeData(chosen) {
		m.warnOfDataAsHeader(o[chosen].line)
	}
	for i := chosen + 1; i < min(len(o), maxTitleLines) && !m.Header; i++ {
		at := o[i].keyIndex(m)
		beginsData := i == chosen+1 && at == 0 // in this position, a header is at least as likely as a code
		if at >= 0 && o[chosen].keyIndex(m) < 0 && !o[i].hasValues() && (beginsData || !o.isAmongCodes(i, at)) {
			m.warnings.add(o[i].line, warn.PossibleKeyHeader.With(m.key.flag, o[i].cells[at]))
		}
	}
	return o[chosen].line
}

func (r outlineRow) cell(at int) string {
	if at >= len(r.cells) {
		return ""
	}
	return r.cells[at]
}

func (r outlineRow) isComment() bool { return len(r.cell(0)) > 1 && r.cell(0)[0] == '#' }

// filled returns the number of non-empty cells. The first cell always counts, because R and pandas leave it
// empty in a header.
func (r outlineRow) filled() (n int) {
	for i, text := range r.cells {
		if i == 0 || text != "" {
			n++
		}
	}
	return n
}

// fits reports whether the other row has a suitable number of cells to be a data row under header r.
func (r outlineRow) fits(other outlineRow) bool {
	return other.width >= len(r.cells) && len(other.cells) <= r.width
}

// keyIndex returns the index of the first cell that is a usual key column name, or -1 if there is none.
func (r outlineRow) keyIndex(m *mapper) int {
	return slices.IndexFunc(r.cells, func(text string) bool {
		return fold(text) == m.UsualKey() || (m.Document && slices.Contains(IDColumns, fold(text)))
	})
}

// hasValues reports whether the row contains a number or date that is unlikely to be a column name. Years do
// not count, because they are often used as names.
func (r outlineRow) hasValues() bool {
	return slices.ContainsFunc(r.cells, func(text string) bool {
		return isValue(text) && !isPeriod(text)
	})
}

// valueText matches numbers, amounts, dates, and common markers for a missing value.
var valueText = regexp.MustCompile(`^([-+(.\p{Sc} ]*\d[-+\d.,:/%)eETZ\p{Sc} ]*|(?i:n/?a|nan|null)|[-?])$`)

func isValue(text string) bool { return valueText.MatchString(text) }
