package transfer

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/warn"
)

// TypeSurvey infers the column types of CSV files and workbooks. A column gets a type only if all its cells
// have that type, because a filter on a column of mixed numbers and strings would silently miss one kind.
// JSON fields keep their types, and are surveyed only for warnings. The zero value is ready to use.
type TypeSurvey struct {
	// MaxCells, if not 0, limits the number of cells examined per column.
	MaxCells int64
	columns  []*surveyedColumn
	byName   map[columnID]*surveyedColumn
	// spellings counts the distinct columns that share each folded name.
	spellings map[string]int
	given     *mapper // the mapper of the current file
	headers   int     // number of files with a header
	// decimalPoints is true if some cell is a number that --decimal_comma would misread.
	decimalPoints bool
	// wordKeys holds a sample of the short keys that contain no digits. The advice must not suggest treating
	// them as NULL: NA is also the code for Namibia.
	wordKeys map[string]bool
	words    wordSample
}

type columnID struct {
	name string
	json bool
}

type surveyedColumn struct {
	columnID
	isKey  bool
	cells  int64 // number of non-empty cells
	counts map[cellType]int64
	// formatted counts the text cells that look like formatted numbers. dates counts the text cells that are
	// dates in a format that does not sort chronologically.
	formatted, dates int64
	// firstText and firstFormatted describe example cells, including their line numbers.
	firstText, firstFormatted string
	// pointed is true if the column contains a number such as 1.234, which would be inferred as text with
	// --decimal_comma.
	pointed bool
	// headers counts the files whose header contains the column. lastHeader is the number of the last such
	// file.
	headers, lastHeader int

	// missingText is the column's first text without digits, which may mark a missing value, and missing counts
	// the cells that equal it. nullable is true if --null would match all of them.
	missing     int64
	missingText string
	nullable    bool
	// conversions lists the candidate conversions that have accepted all non-missing cells. obstacle describes
	// the cell at which the last candidate failed.
	conversions []*conversion
	obstacle    string
	// shortYears is true if some date needs --century_start, and openOrder if some date needs --date_order.
	shortYears, openOrder bool
	// yearIsLast is true if some date cannot be read as starting with its year.
	yearIsLast bool
	// sortedDates counts the dates in ISO order. They sort chronologically as text, unless they are mixed with
	// dates in another format.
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

// maxWordKeys is the maximum number of entries in TypeSurvey.wordKeys, the set of keys such as "NA" that could
// be mistaken for a missing value.
const maxWordKeys = 10_000

// observeAny records facts about a cell that are needed to avoid suggesting a flag that would corrupt the cell.
// It is called even for cells whose type is specified.
func (s *TypeSurvey) observeAny(m *mapper, r *row, c *cell, given cellType) {
	if s == nil {
		return
	}
	s.observePoint(r, c, given)
	if r.couldBeNull(c) {
		s.words.add(c.name, c.text)
	}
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

// observePoint records a number that contains a point, and reports whether that point could be a thousands
// separator.
func (s *TypeSurvey) observePoint(r *row, c *cell, kind cellType) (doubtful bool) {
	if s.decimalPoints || kind != typeNumber || r.isNumber(c) || bytes.IndexByte(c.text, '.') < 0 {
		return false
	}
	s.decimalPoints = !pointedThousands.Match(c.text)
	return !s.decimalPoints
}

// surveyedContent returns a cell's content with surrounding white space removed. To save time, long JSON
// values are not decoded.
func surveyedContent(r *row, c *cell) []byte {
	content := c.text
	if r.escaped || (r.json && len(content) <= longestShaped) {
		content, _ = r.bytes(c) // the import itself rejects a row that cannot be decoded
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

// observeMissing reports whether a cell holds the column's apparent marker for missing values, such as "NA". If
// so, it counts the cell as missing.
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

// column returns the survey state for a column, and creates the state if necessary. It returns nil for a new
// JSON field if there are too many fields or the field's name is very long. Both suggest that the documents use
// data values as member names.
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
		if len(s.columns) < maxFieldColumns { // limit the memory used for advice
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

// inferType returns the type of a cell's content. It returns a type other than text only if the conversion is
// lossless.
func inferType(content []byte, decimalComma bool) cellType {
	if (content[0] == '[' || content[0] == '{') && jsontext.Value(content).IsValid() {
		return typeJSON
	}
	if len(content) > longestNumber {
		return typeText
	}
	text := string(content)
	text = strings.Replace(text, "\u2212", "-", 1) // the typographic minus sign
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

// commonType returns the type that exactly the given number of the column's cells have. It returns typeText if
// no other type has that count.
func (c *surveyedColumn) commonType(cells int64) cellType {
	for kind, count := range c.counts {
		if count == cells && kind != typeText {
			return kind
		}
	}
	return typeText
}

// Found returns the inferred types of all non-text columns, both as a map and as COLUMN=TYPE items in file
// order.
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

// Flags returns the command-line flags that specify the inferred types explicitly. If --types cannot refer to a
// column by name, the flag's value includes "auto", so that the column's type is still inferred.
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

// Warnings returns warnings about columns that remain text although the user may expect another type.
func (s *TypeSurvey) Warnings() (all []warn.Warning) {
	columns := slices.DeleteFunc(slices.Clone(s.columns), func(c *surveyedColumn) bool { return c.problem() == nil })
	shown := columns[:min(len(columns), maxWarnings)]
	a := s.adviceFor(shown)
	for _, c := range shown {
		all = append(all, a.warning(c, c.problem()))
	}
	if len(shown) < len(columns) {
		all = append(all, warn.MoreWarnings.With())
	}
	if len(a.columns) > 1 {
		all = append(all, warn.ColumnsConvertible.With(len(a.columns)).WithAdvice(a.wording()))
	}
	return all
}

// problem returns the message that describes the column's problem, or nil if it needs no warning.
func (c *surveyedColumn) problem() *warn.Message {
	typed := c.cells - c.counts[typeText]
	switch {
	case c.firstText == "":
	case c.dates > 0 && 2*(c.dates+c.sortedDates) > c.cells-c.missing:
		return warn.DatesAsText
	case c.json && c.hasQuotedNumbers():
		return warn.QuotedNumbers
	case c.json:
	case 2*(typed+c.formatted) > c.cells-c.missing, 10*typed >= c.cells:
		return warn.ColumnAsText
	}
	return nil
}

func (c *surveyedColumn) hasQuotedNumbers() bool {
	return !c.isKey && c.formatted > 0 && 2*(c.counts[typeNumber]+c.formatted) > c.cells-c.missing
}

// warning returns the warning about a single column, including its advice.
func (s *TypeSurvey) warning(c *surveyedColumn, problem *warn.Message) warn.Warning {
	return s.adviceFor([]*surveyedColumn{c}).warning(c, problem)
}

// Hint returns a warning for an import without --types that has stored numbers as text.
func (s *TypeSurvey) Hint() (hint []warn.Warning) {
	for _, c := range s.columns {
		switch {
		case c.isKey:
		case !c.json && c.commonType(c.cells) == typeNumber:
			return []warn.Warning{warn.NumbersAsText.With(c.name)}
		case hint != nil || c.firstText == "":
		case c.json && c.hasQuotedNumbers():
			hint = []warn.Warning{s.warning(c, warn.QuotedNumbers).WithAdvice("--types text suppresses this warning")}
		case !c.json && 2*c.counts[typeNumber] > c.cells:
			hint = []warn.Warning{s.warning(c, warn.SomeNumbersAsText).WithAdvice("--types text suppresses this warning")}
		}
	}
	return hint
}
