package transfer

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// TypeSurvey infers the types of the columns of CSV and workbooks. A column gets a type only if all its cells have it,
// because a filter on a column of numbers and texts would silently miss one of the two.
// Fields of JSON keep their types, and are surveyed only for warnings. The zero value is ready.
type TypeSurvey struct {
	// MaxCells, unless 0, is how many cells of each column are examined.
	MaxCells int64
	columns  []*surveyedColumn
	byName   map[columnID]*surveyedColumn
	// spellings counts the columns of each folded name.
	spellings map[string]int
	given     *mapper // of the current file
	headers   int     // the number of files that have one
	// decimalPoints says that some cell is a number which --decimal_comma would spoil.
	decimalPoints bool
	// wordKeys has the first short keys without digits, which must not become NULL. NA is also Namibia.
	wordKeys map[string]bool
}

type columnID struct {
	name string
	json bool
}

type surveyedColumn struct {
	columnID
	isKey  bool
	cells  int64 // that are not empty
	counts map[cellType]int64
	// formatted counts the texts that people would call numbers, and dates those that are dates but do not sort.
	formatted, dates int64
	// firstText and firstFormatted are examples, with their lines.
	firstText, firstFormatted string
	// pointed says that it has a number such as 1.234, which is inferred as text under --decimal_comma.
	pointed bool
	// headers counts the files whose header has it, of which lastHeader is the latest.
	headers, lastHeader int

	// missing counts the cells that have missingText, the first text without digits. nullable says that --null would
	// match them all.
	missing     int64
	missingText string
	nullable    bool
	// conversions have accepted all other cells. obstacle is the cell at which the last one failed.
	conversions []*conversion
	obstacle    string
	// Some dates need --century_start, or --date_order.
	shortYears, openOrder bool
	// yearIsLast says that some date cannot begin with its year.
	yearIsLast bool
	// sortedDates counts the dates that sort as they stand, unless dates of another spelling are among them.
	sortedDates int64
	codes       codeSigns
}

var (
	formattedNumber = regexp.MustCompile(`^[-+(\x{2212}]?\p{Sc}?\pZ?-?\d+([,.'\pZ\x{2019}]\d{3})*([,.]\d+)?\pZ?[%)\p{Sc}-]?$`)
	unsortedDate    = regexp.MustCompile(`^(\d\d?[./-]\d\d?[./-]|\d\d?[ -]\pL{3,9}[ -]|\pL{3,9} \d\d?,? )\d\d(\d\d)?\b`)
	sortedDate      = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	maybeYearFirst  = regexp.MustCompile(`^\d\d[./-](0[1-9]|1[0-2])[./-](0[1-9]|[12]\d|3[01])\b`)
	bareFraction    = regexp.MustCompile(`^-?\.\d+$`)
)

func (s *TypeSurvey) observe(m *mapper, r *row, c *cell) {
	if s == nil {
		return
	}
	column := s.column(m, columnID{c.name, r.json})
	if column == nil || (s.MaxCells > 0 && column.cells == s.MaxCells) {
		return
	}
	content := surveyedContent(r, c)
	if len(content) == 0 {
		return
	}
	kind := typeText
	switch {
	case r.isNumber(c):
		kind = typeNumber
	case !r.json:
		kind = inferType(content, m.DecimalComma)
	}
	if s.observePoint(r, c, kind) {
		column.pointed = true
	}
	column.isKey = c.folded == m.key.folded
	column.codes.observe(r.line, content)
	column.cells++
	column.counts[kind]++
	if kind == typeText {
		column.observeText(r, content)
	}
	if kind != typeText || !column.observeMissing(r, c) {
		column.tryConversions(r, content, kind)
	}
}

// maxWordKeys bounds the memory of wordKeys.
const maxWordKeys = 10_000

// observeAny notes what advised flags must not spoil in a cell, even if its type is given.
func (s *TypeSurvey) observeAny(m *mapper, r *row, c *cell, given cellType) {
	if s == nil {
		return
	}
	s.observePoint(r, c, given)
	isKey := c.folded == m.key.folded || (m.sortKey != nil && c.folded == m.sortKey.folded)
	if isKey && len(s.wordKeys) < maxWordKeys && mayMeanMissing(c.text) {
		if s.wordKeys == nil {
			s.wordKeys = map[string]bool{}
		}
		s.wordKeys[string(c.text)] = true
	}
}

func mayMeanMissing(text []byte) bool {
	return len(text) <= longestNumber && !bytes.ContainsAny(text, decimalDigits)
}

// observePoint notes a number that has a decimal point, and reports whether its point may separate thousands instead.
func (s *TypeSurvey) observePoint(r *row, c *cell, kind cellType) (doubtful bool) {
	if s.decimalPoints || kind != typeNumber || r.isNumber(c) || bytes.IndexByte(c.text, '.') < 0 {
		return false
	}
	s.decimalPoints = !pointedThousands.Match(c.text)
	return !s.decimalPoints
}

// surveyedContent returns a cell without blanks around it. Long values of JSON are not worth decoding.
func surveyedContent(r *row, c *cell) []byte {
	content := c.text
	if r.escaped || (r.json && len(content) <= longestShaped) {
		content, _ = r.bytes(c) // the import rejects such a row
	}
	return bytes.TrimSpace(content)
}

func describeCell(r *row, content []byte) string {
	return fmt.Sprintf("line %d has %.40q", r.line, content)
}

func (c *surveyedColumn) observeText(r *row, content []byte) {
	if c.firstText == "" {
		c.firstText = describeCell(r, content)
	}
	switch {
	case len(content) > longestNumber:
	case formattedNumber.Match(content), c.json && fraction.Match(content):
		if c.formatted == 0 {
			c.firstFormatted = describeCell(r, content)
		}
		c.formatted++
	case sortedDate.Match(content):
		c.sortedDates++
	case unsortedDate.Match(content):
		if c.dates == 0 && c.sortedDates > 0 {
			c.firstText = describeCell(r, content)
		}
		c.dates++
		if len(c.conversions) > 0 && !c.shortYears {
			_, _, c.shortYears = cutShortYear(string(content))
		}
		c.yearIsLast = c.yearIsLast || !maybeYearFirst.Match(content)
		c.openOrder = c.openOrder || openOrder.Match(content)
	}
}

// observeMissing reports whether a cell has the text that seems to stand for a missing value.
func (c *surveyedColumn) observeMissing(r *row, seen *cell) bool {
	if c.missing == 0 && mayMeanMissing(seen.text) {
		c.missingText, c.nullable = string(seen.text), true
	}
	if string(seen.text) != c.missingText {
		return false
	}
	c.missing++
	c.nullable = c.nullable && r.couldBeNull(seen)
	return true
}

func (c *surveyedColumn) tryConversions(r *row, content []byte, kind cellType) {
	c.conversions = slices.DeleteFunc(c.conversions, func(v *conversion) bool { return !v.try(content, kind) })
	if len(c.conversions) == 0 && c.obstacle == "" {
		c.obstacle = describeCell(r, content)
	}
}

// column returns nil for a further field of JSON whose names are data.
func (s *TypeSurvey) column(m *mapper, id columnID) *surveyedColumn {
	if s.byName == nil {
		s.byName, s.spellings = map[columnID]*surveyedColumn{}, map[string]int{}
	}
	if s.given != m && !id.json {
		s.headers++
	}
	s.given = m
	c := s.byName[id]
	if c == nil {
		if id.json && (len(s.columns) >= maxFieldColumns || len(id.name) > longestShaped) {
			return nil
		}
		c = &surveyedColumn{columnID: id, counts: map[cellType]int64{}}
		if len(s.columns) < maxFieldColumns { // bounds the memory that advice takes
			c.conversions = conversionsFor(&m.Options)
		}
		s.byName[id] = c
		s.columns = append(s.columns, c)
		s.spellings[fold(id.name)]++
	}
	if !id.json && c.lastHeader != s.headers {
		c.headers, c.lastHeader = c.headers+1, s.headers
	}
	return c
}

// inferType returns a type other than text only if nothing is lost by it.
func inferType(content []byte, decimalComma bool) cellType {
	if (content[0] == '[' || content[0] == '{') && jsontext.Value(content).IsValid() {
		return typeJSON
	}
	if len(content) > longestNumber {
		return typeText
	}
	text := string(content)
	text = strings.Replace(text, "\u2212", "-", 1) // the minus sign of typesetters
	if strings.EqualFold(text, "true") || strings.EqualFold(text, "false") {
		return typeBool
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		return typeNumber
	}
	if decimalComma {
		text = commaToPoint.Replace(text)
	}
	if text == "-0" || fraction.MatchString(text) || bareFraction.MatchString(text) {
		return typeNumber
	}
	return typeText
}

// commonType returns the type that so many cells have, or else text.
func (c *surveyedColumn) commonType(cells int64) cellType {
	for kind, count := range c.counts {
		if count == cells && kind != typeText {
			return kind
		}
	}
	return typeText
}

// Found returns the types other than text, and lists them as COLUMN=TYPE in the order of the file.
func (s *TypeSurvey) Found() (types InferredTypes, items []string) {
	types, items = InferredTypes{}, []string{}
	for _, c := range s.columns {
		if kind := c.commonType(c.cells); kind != typeText && !c.json {
			types[c.name] = kind
			items = append(items, c.name+"="+string(kind))
		}
	}
	return types, items
}

// Flags returns the words that ask for the inferred types. They leave to auto the columns that --types cannot name.
func (s *TypeSurvey) Flags() []string {
	var items []string
	for _, c := range s.columns {
		switch {
		case c.json, c.cells == 0:
		case s.canName(c):
			items = append(items, typeItem(c.name, c.commonType(c.cells)))
		default:
			items = appendNew(items, "auto")
		}
	}
	if items == nil {
		return nil
	}
	return []string{"--types", strings.Join(items, ",")}
}

// Warnings names the columns that stay text although a user may expect another type.
func (s *TypeSurvey) Warnings() (all []string) {
	columns := slices.DeleteFunc(slices.Clone(s.columns), func(c *surveyedColumn) bool { return c.problem() == "" })
	shown := columns[:min(len(columns), maxWarnings)]
	a := s.adviceFor(shown)
	for _, c := range shown {
		all = append(all, a.warning(c, c.problem()))
	}
	if len(shown) < len(columns) {
		all = append(all, moreWarnings)
	}
	if len(a.columns) > 1 {
		all = append(all, fmt.Sprintf("%d of these columns can be converted together%s", len(a.columns), a))
	}
	return all
}

// problem returns the middle of the column's warning, or "" if it needs none.
func (c *surveyedColumn) problem() string {
	typed := c.cells - c.counts[typeText]
	switch {
	case c.firstText == "":
	case c.dates > 0 && 2*(c.dates+c.sortedDates) > c.cells-c.missing:
		return "stays text, which does not sort by time:"
	case c.json && c.hasQuotedNumbers():
		return quotedNumbers
	case c.json:
	case 2*(typed+c.formatted) > c.cells-c.missing, 10*typed >= c.cells:
		return "stays text, because"
	}
	return ""
}

const quotedNumbers = "has numbers in quotes, which queries cannot compare or add:"

func (c *surveyedColumn) hasQuotedNumbers() bool {
	return !c.isKey && c.formatted > 0 && 2*(c.counts[typeNumber]+c.formatted) > c.cells-c.missing
}

// warning is the warning about a single column, with its advice.
func (s *TypeSurvey) warning(c *surveyedColumn, problem string) string {
	return s.adviceFor([]*surveyedColumn{c}).warning(c, problem)
}

// Hint returns the warning for an import without --types, if it has stored numbers as text.
func (s *TypeSurvey) Hint() (hint []string) {
	const silence = "--types text ends this warning"
	for _, c := range s.columns {
		switch {
		case c.isKey:
		case !c.json && c.commonType(c.cells) == typeNumber:
			return []string{fmt.Sprintf("numbers such as those in the column %.60q are stored as text, so queries cannot "+
				"compare or add them; --types auto stores numbers, and %s", c.name, silence)}
		case hint != nil || c.firstText == "":
		case c.json && c.hasQuotedNumbers():
			hint = []string{s.warning(c, quotedNumbers) + "; " + silence}
		case !c.json && 2*c.counts[typeNumber] > c.cells:
			hint = []string{s.warning(c, "is stored as text, so queries cannot add its numbers:") + "; " + silence}
		}
	}
	return hint
}
