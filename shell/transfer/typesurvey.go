package transfer

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// TypeSurvey infers the types of the columns of CSV and workbooks. A column gets a type only if all its cells have it,
// because a filter on a column of numbers and texts would silently miss one of the two. The zero value is ready.
type TypeSurvey struct {
	// MaxCells, unless 0, is how many cells of each column are examined.
	MaxCells int64
	columns  []*surveyedColumn
	byName   map[string]*surveyedColumn
}

type surveyedColumn struct {
	name   string
	isKey  bool
	cells  int64 // that are not empty
	counts map[cellType]int64
	// formatted counts the texts that people would call numbers, and dates those that are dates but do not sort.
	formatted, dates int64
	firstText        string // with its line
}

var (
	formattedNumber = regexp.MustCompile(`^[-+(\x{2212}]?\p{Sc}?\pZ?-?\d+([,.'\pZ\x{2019}]\d{3})*([,.]\d+)?\pZ?[%)\p{Sc}-]?$`)
	unsortedDate    = regexp.MustCompile(`^(\d\d?[./-]\d\d?[./-]|\d\d?[ -]\pL{3,9}[ -]|\pL{3,9} \d\d?,? )\d\d(\d\d)?\b`)
	bareFraction    = regexp.MustCompile(`^-?\.\d+$`)
)

func (s *TypeSurvey) observe(m *mapper, r *row, c *cell, content []byte) {
	content = bytes.TrimSpace(content)
	if s == nil || len(content) == 0 {
		return
	}
	column := s.column(c.name)
	if s.MaxCells > 0 && column.cells == s.MaxCells {
		return
	}
	kind := inferType(content, m.DecimalComma)
	column.isKey = c.folded == m.key.folded
	column.cells++
	column.counts[kind]++
	if kind != typeText {
		return
	}
	if column.firstText == "" {
		column.firstText = fmt.Sprintf("line %d has %.40q", r.line, content)
	}
	switch {
	case len(content) > longestNumber:
	case formattedNumber.Match(content):
		column.formatted++
	case unsortedDate.Match(content):
		column.dates++
	}
}

func (s *TypeSurvey) column(name string) *surveyedColumn {
	if s.byName == nil {
		s.byName = map[string]*surveyedColumn{}
	}
	if s.byName[name] == nil {
		s.byName[name] = &surveyedColumn{name: name, counts: map[cellType]int64{}}
		s.columns = append(s.columns, s.byName[name])
	}
	return s.byName[name]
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

func (s *TypeSurvey) typeOf(name string) cellType {
	if s == nil || s.byName[name] == nil {
		return typeText
	}
	c := s.byName[name]
	for kind, count := range c.counts {
		if count == c.cells {
			return kind
		}
	}
	return typeText
}

// Found returns the types other than text, as --types takes them.
func (s *TypeSurvey) Found() []string {
	items := []string{}
	for _, c := range s.columns {
		if kind := s.typeOf(c.name); kind != typeText {
			items = append(items, c.name+"="+string(kind))
		}
	}
	return items
}

// Warnings names the columns that stay text although a user may expect another type.
func (s *TypeSurvey) Warnings() []string {
	var all warnings
	for _, c := range s.columns {
		numbers := c.counts[typeNumber] + c.formatted
		switch {
		case c.firstText == "":
		case 2*c.dates > c.cells:
			all.add(0, fmt.Sprintf("the column %.60q stays text, which does not sort by time: %s; "+
				"--types 'auto,%.60s=time' converts it", c.name, c.firstText, c.name))
		case numbers == c.cells:
			all.add(0, fmt.Sprintf("the column %.60q stays text, because %s; --types 'auto,%.60s=number' drops leading "+
				"zeros and thousands separators, and --decimal_comma reads 12,5", c.name, c.firstText, c.name))
		case 10*(c.cells-c.counts[typeText]) >= c.cells:
			all.add(0, fmt.Sprintf("the column %.60q stays text, because %s; --null names the text of missing values",
				c.name, c.firstText))
		}
	}
	return all.list()
}

// Hint returns the warning for an import without --types, if it has stored numbers as text.
func (s *TypeSurvey) Hint() []string {
	for _, c := range s.columns {
		if !c.isKey && 2*c.counts[typeNumber] > c.cells {
			return []string{fmt.Sprintf("numbers such as those in the column %.60q are stored as text, so queries cannot "+
				"compare or add them; --types auto stores numbers, and --types text ends this warning", c.name)}
		}
	}
	return nil
}
