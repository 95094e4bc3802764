package transfer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// A flag that names the key's column also identifies the header. Without one, this file finds the header from the shape
// of the first rows. The result does not depend on the key that the import chooses afterwards.

// IDColumns are the columns that an import tries as the key of documents, after the model's usual one.
var IDColumns = []string{"id", "_id"}

// outlineRows leaves as many rows to compare with below the last possible header as there are above it.
const outlineRows = 2 * maxTitleLines

// outline has the first rows of a CSV file or sheet that are not empty.
type outline []outlineRow

type outlineRow struct {
	line     int64
	cells    []string // trimmed and shortened, without the blank ones at the end
	width    int      // includes those blank cells
	afterGap bool     // the line above is empty
	spaced   bool     // a space follows the first delimiter
}

// guessesHeader reports whether no flag identifies the header.
func (m *mapper) guessesHeader() bool {
	return len(m.ColumnNames) == 0 && m.takesAll() && (m.HashKey == "" || m.KeyChosen)
}

// UsualKey is the column in which export writes the key.
func (o *Options) UsualKey() string {
	if o.Model == setting.ModelRecords {
		return "hash_key"
	}
	return "key"
}

func shortCell[T string | []byte](text T) string {
	return strings.Clone(trimName(string(text[:min(len(text), longestShaped+1)])))
}

// withoutMargin drops the columns at the left that are empty in all rows.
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

// header returns the index of the header. That is the first row, unless there is evidence of a title or preamble.
func (o outline) header(m *mapper) int { return o.findHeader(m, true) }

func (o outline) findHeader(m *mapper, withRivals bool) int {
	if m.HeaderLine > 0 { // the outline begins there
		return 0
	}
	first := 0
	for i, r := range o[:min(len(o), maxTitleLines)] {
		switch {
		case len(r.cells) < 2:
		case r.keyPlace(m) >= 0 && (i == 0 || o.namesKey(i, m)):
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
	if len(o) > 0 && len(o[first].cells) == 1 { // a list of keys may have a title too
		for i, r := range o[:min(len(o), maxTitleLines)] {
			if len(r.cells) == 1 && r.keyPlace(m) == 0 && (i == 0 || o.namesKey(i, m)) {
				return i
			}
		}
	}
	return first
}

// namesKey reports whether row i, which has a cell such as ID, is the header. ID is also the code of Idaho.
func (o outline) namesKey(i int, m *mapper) bool {
	at := o[i].keyPlace(m)
	needsKey := !m.Document && m.KeyPrefix == ""
	switch {
	case fold(o[i].cells[at]) == recordHeader[0] && (i == 1 || needsKey): // it is no ordinary word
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

// isInsideTable reports whether the rows above row i look like a header and data of its own width. A preamble often
// has two columns as well, so those need values above and below the row.
func (o outline) isInsideTable(i int) bool {
	width := len(o[i].cells)
	if i < 2 || o[0].hasValues() || o[0].filled() < width || o[1].filled() < width {
		return false
	}
	return width > 2 || slices.Concat(o[1:i], o[i+1:]).columnHasOnly(1, isValue)
}

// skipWarning is the warning for the lines above the header. It names --header if that would keep them.
func (o outline) skipWarning(m *mapper) string {
	insisting := *m
	insisting.Header = true
	if o.header(&insisting) == 0 {
		return aboveHeader + "; --header takes the first line for the header"
	}
	return aboveHeader + "; --header_line names another line"
}

// isAmongCodes reports whether a cell has the letter case of the others in its column, and their length unless
// they are all in capitals.
func (o outline) isAmongCodes(i, at int) bool {
	isLower := func(text string) bool { return text == strings.ToLower(text) }
	name := o[i].cells[at]
	return len(o[0].cells) >= len(o[i].cells) && o[1:].columnHasOnly(at, func(text string) bool {
		alike := len(text) == len(name) || (i > 1 && text == strings.ToUpper(text))
		return alike && isLower(text) == isLower(name) && shapeOf(text) == ""
	})
}

// followsTitles reports whether row i, the first with several cells, is the header. Otherwise the file has one named
// column, and this row merely contains a delimiter or a remark.
func (o outline) followsTitles(i int) bool {
	r, below := o[i], o[i+1:]
	switch {
	case len(r.cells) == 2 && r.hasValues():
		return false
	case o.isSetOff(i), o.headsValues(i) && o.isWiderThanAbove(i):
		return true
	case o[0].width >= len(r.cells): // a spreadsheet has padded the title
		return i == 1 || len(r.cells) > 2 || o.isWiderThanAbove(i)
	}
	return len(below) > 0 && 5*below.count(r.fits) >= 4*len(below)
}

// followsPreamble reports whether row i is a header below lines such as "Source,World Bank".
func (o outline) followsPreamble(i int) bool {
	if o[i].hasValues() || o[:i].allSingle() {
		return false
	}
	if o.isWiderThanAbove(i) {
		return 2*o[:i].mostFilled() <= o[i].filled() || o.headsValues(i) || o.isSetOff(i)
	}
	// Two rows of this width may be a table already, and row i the start of its summary.
	mayBeTable := func(r outlineRow) bool { return len(r.cells) > 1 && !r.isComment() }
	return o.isSetOff(i) && o.headsValues(i) && o[:i].count(mayBeTable) < 2
}

// isWiderThanAbove reports whether row i, and most rows below it, have more cells than any row above it.
func (o outline) isWiderThanAbove(i int) bool {
	above := o[:i].mostFilled()
	isWider := func(r outlineRow) bool { return r.filled() > above || r.width > o[:i].widest() }
	return o[i].filled() > above && 2*o[i+1:].count(isWider) > len(o[i+1:])
}

// isSetOff reports whether row i begins a block of rows below an empty line or below comments.
func (o outline) isSetOff(i int) bool {
	return i+1 < len(o) && ((o[i].afterGap && !o[i+1].afterGap) || o[:i].count(outlineRow.isComment) == i)
}

// headsValues reports whether row i has a name above a column of numbers or dates.
func (o outline) headsValues(i int) bool {
	for at, name := range o[i].cells {
		if name != "" && !isValue(name) && o[i+1:].columnHasOnly(at, isValue) {
			return true
		}
	}
	return false
}

// columnHasOnly reports whether a column has cells, and all that are not empty pass a test.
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

// settle returns the line of the header, and warns if it looks like data, or if a later row could be the header too.
func (o outline) settle(m *mapper) int64 {
	chosen := o.header(m)
	if o[chosen].keyPlace(m) < 0 {
		o.warnOfRivals(chosen, m)
	} else if m.KeyPrefix == "" {
		return o[chosen].line
	}
	if !o[:chosen].allSingle() || (len(o[chosen].cells) == 1 && !m.Header) {
		m.countedSince(countsSettledHeaders)
	}
	if !m.Header && o[chosen].keyPlace(m) < 0 && o.looksLikeData(chosen) {
		m.warnOfDataAsHeader(o[chosen].line)
	}
	for i := chosen + 1; i < min(len(o), maxTitleLines) && !m.Header; i++ {
		at := o[i].keyPlace(m)
		beginsData := i == chosen+1 && at == 0 // where a code is no likelier than a header
		if at >= 0 && o[chosen].keyPlace(m) < 0 && !o[i].hasValues() && (beginsData || !o.isAmongCodes(i, at)) {
			m.warnings.add(o[i].line, fmt.Sprintf("the row is stored as data; if it is the header, give %s %s",
				m.key.flag, o[i].cells[at]))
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

// filled counts the cells that have text. The first always counts, since R and pandas leave it empty in a header.
func (r outlineRow) filled() (n int) {
	for i, text := range r.cells {
		if i == 0 || text != "" {
			n++
		}
	}
	return n
}

// fits reports whether another row lines up with r as its header.
func (r outlineRow) fits(other outlineRow) bool {
	return other.width >= len(r.cells) && len(other.cells) <= r.width
}

// keyPlace returns the index of a cell that has a usual name of a key, or -1.
func (r outlineRow) keyPlace(m *mapper) int {
	return slices.IndexFunc(r.cells, func(text string) bool {
		return fold(text) == m.UsualKey() || (m.Document && slices.Contains(IDColumns, fold(text)))
	})
}

// hasValues reports whether a cell is unlikely as a name. Years often are names.
func (r outlineRow) hasValues() bool {
	return slices.ContainsFunc(r.cells, func(text string) bool {
		return isValue(text) && !isPeriod(text)
	})
}

// valueText matches numbers, amounts, dates, and the usual marks for a missing one.
var valueText = regexp.MustCompile(`^([-+(.\p{Sc} ]*\d[-+\d.,:/%)eETZ\p{Sc} ]*|(?i:n/?a|nan|null)|[-?])$`)

func isValue(text string) bool { return valueText.MatchString(text) }
