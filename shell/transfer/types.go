package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

// cellType says what JSON a cell becomes in a document.
type cellType string

const (
	typeText   cellType = "text"
	typeNumber cellType = "number"
	typeBool   cellType = "bool"
	typeJSON   cellType = "json"
	typeList   cellType = "list"
	typeTime   cellType = "time"
)

// typeNames has the types by their own names, and by those that SQL and pandas use.
var typeNames = map[string]cellType{
	"text": typeText, "string": typeText, "str": typeText,
	"number": typeNumber, "int": typeNumber, "integer": typeNumber, "float": typeNumber, "double": typeNumber,
	"decimal": typeNumber, "numeric": typeNumber,
	"bool": typeBool, "boolean": typeBool, "json": typeJSON, "list": typeList, "array": typeList,
	"time": typeTime, "date": typeTime, "datetime": typeTime, "timestamp": typeTime,
}

// Types are the types of the columns of documents. With the zero value, every cell of CSV is text.
type Types struct {
	// Auto asks for the types of the columns that are not named. They are taken from Inferred.
	Auto     bool
	Inferred InferredTypes
	allText  bool
	names    []string
	given    map[string]cellType // by folded name
}

// InferredTypes has the types other than text, by the exact names of their columns.
type InferredTypes map[string]cellType

// ParseTypes reads the items of --types: auto, text, or COLUMN=TYPE.
func ParseTypes(items []string) (Types, error) {
	t := Types{given: map[string]cellType{}}
	for _, item := range items {
		at := strings.LastIndexAny(item, "=:")
		word := strings.ToLower(strings.TrimSpace(item[at+1:]))
		name, kind := item[:max(at, 0)], typeNames[word]
		switch {
		case at < 0 && word == "auto":
			t.Auto = true
		case at < 0 && kind == typeText:
			t.allText = true
		case name == "" || kind == "":
			return t, fmt.Errorf("--types has %q; give auto, or COLUMN=TYPE with text, number, bool, time, list or json", item)
		case t.given[fold(name)] == kind: // two warnings may advise the same item
		case t.given[fold(name)] != "":
			return t, fmt.Errorf("--types names the column %q twice", name)
		default:
			t.names = append(t.names, name)
			t.given[fold(name)] = kind
		}
	}
	if t.Auto && t.allText {
		return t, errors.New("--types has both auto and text; write COLUMN=text for a single column")
	}
	return t, nil
}

// typeItem returns an item of --types, whose value is a line of CSV.
func typeItem(name string, kind cellType) string {
	item := lineBreaks.Replace(name) + "=" + string(kind)
	if strings.ContainsAny(item, `,"`) {
		return `"` + strings.ReplaceAll(item, `"`, `""`) + `"`
	}
	return item
}

// typesFlag returns the flag that names some types, and leaves the others to be inferred.
func typesFlag(items ...string) string {
	return "--types " + shellWord("auto,"+strings.Join(items, ","))
}

// wordWith returns the quoted value of --types that keeps t and adds the type of another column.
func (t *Types) wordWith(name string, kind cellType) string {
	var items []string
	if t.Auto {
		items = append(items, "auto")
	}
	for _, other := range t.names {
		items = append(items, typeItem(other, t.given[fold(other)]))
	}
	return shellWord(strings.Join(append(items, typeItem(name, kind)), ","))
}

// appendField appends the JSON that a cell becomes in a document.
func (m *mapper) appendField(out []byte, r *row, c *cell) ([]byte, error) {
	if r.isNull(c) {
		return append(out, "null"...), nil
	}
	kind := m.Types.given[c.folded]
	if kind == "" {
		m.noteTimes(r, c)
	}
	if r.json && kind == "" {
		m.Survey.observe(m, r, c)
		return jsontext.AppendFormat(out, c.text, jsontext.PreserveRawStrings(true))
	}
	content, err := r.bytes(c)
	if err != nil {
		return nil, err
	}
	m.noteComma(content)
	m.Survey.observeAny(m, r, c, kind)
	if kind == "" {
		m.Survey.observe(m, r, c)
		kind = cmp.Or(m.Types.Inferred[c.name], typeText)
		if kind == typeNumber {
			m.noteCodes(r, c, content)
		}
	}
	return m.appendAs(out, r, c, kind, content)
}

// isNumber reports whether the file itself gives a cell the type of a number.
func (r *row) isNumber(c *cell) bool {
	return c.number || (r.json && jsontext.Value(c.text).Kind() == '0')
}

// appendAs appends the content of a cell as JSON of a type.
func (m *mapper) appendAs(out []byte, r *row, c *cell, kind cellType, content []byte) ([]byte, error) {
	if kind == typeText {
		return jsontext.AppendQuote(out, content)
	}
	content = bytes.TrimSpace(content)
	switch {
	case kind == typeList:
		return appendList(out, content)
	case len(content) == 0:
		return append(out, "null"...), nil
	case kind == typeNumber && r.isNumber(c):
		return append(out, content...), nil
	case kind == typeNumber:
		return m.appendNumber(out, r, c, string(content))
	case kind == typeBool:
		return appendBool(out, string(content))
	case kind == typeTime:
		return m.appendTime(out, r, c, string(content))
	}
	return jsontext.AppendFormat(out, content, jsontext.PreserveRawStrings(true))
}

var (
	// writtenNumber matches the sign, the whole part, the fraction and the exponent of a number as people write it.
	// Commas separate thousands only if nothing else does, because 1 234,567 has a decimal comma.
	writtenNumber = regexp.MustCompile(`^([-+\x{2212}]?)` +
		`(\d*|[1-9]\d{0,2}(?:(?:,\d{3})+|(?:[ '\x{a0}\x{202f}\x{2019}]\d{3})+))(?:\.(\d*))?([eE][-+]?\d{1,3})?$`)
	nonDigits = regexp.MustCompile(`\D`)
	// commaThousands is also a number with a decimal comma.
	commaThousands = regexp.MustCompile(`^\D?[1-9]\d{0,2},\d{3}$`)
)

// appendNumber keeps all digits, since queries compare and add numbers exactly.
func (m *mapper) appendNumber(out []byte, r *row, c *cell, written string) ([]byte, error) {
	text, unit := cutUnit(written)
	switch {
	case m.DecimalComma:
		text = commaToPoint.Replace(text)
	case strings.Contains(text, "."):
		m.notePoint(r, c, text)
	case strings.Contains(text, ",") && commaThousands.MatchString(text):
		m.warnings.add(r.line, fmt.Sprintf("the comma in the column %.60q is read as a thousands separator; "+
			"with --decimal_comma it is not", c.name))
	}
	if value := jsontext.Value(text); value.Kind() == '0' && value.IsValid() {
		return append(out, text...), m.dropUnit(r, c, unit)
	}
	parts := writtenNumber.FindStringSubmatch(text)
	if parts == nil || parts[2]+parts[3] == "" {
		return nil, fmt.Errorf("%.60q is not a number%s", written, m.adviceOnNumber(r, c, text))
	}
	if parts[1] != "" && parts[1] != "+" {
		out = append(out, '-')
	}
	if len(parts[2]) > 1 && parts[2][0] == '0' {
		m.warnings.add(r.line, fmt.Sprintf("a number in the column %.60q loses its leading zeros; "+
			"the type text keeps them", c.name))
	}
	whole := strings.TrimLeft(nonDigits.ReplaceAllString(parts[2], ""), "0")
	out = append(out, cmp.Or(whole, "0")...)
	if parts[3] != "" {
		out = append(out, "."+parts[3]...)
	}
	return append(out, parts[4]...), m.dropUnit(r, c, unit)
}

// adviceOnNumber names the flag, if there is one, with which a cell that is no number would be accepted.
func (m *mapper) adviceOnNumber(r *row, c *cell, text string) string {
	hasDigits := strings.ContainsAny(text, decimalDigits)
	switch {
	case !hasDigits && r.couldBeNull(c) && m.hasNulls():
		return "; --also_null names a further text of missing values"
	case !hasDigits && r.couldBeNull(c):
		return "; --null names the text of missing values"
	case hasDigits && !m.DecimalComma && writtenNumber.MatchString(commaToPoint.Replace(text)):
		return "; --decimal_comma reads 12,5"
	}
	return ""
}

const decimalDigits = "0123456789"

// couldBeNull reports whether a flag can make a cell NULL.
func (r *row) couldBeNull(c *cell) bool { return !r.json && !c.quoted }

func appendBool(out []byte, text string) ([]byte, error) {
	switch strings.ToLower(text) {
	case "true", "t", "yes", "y", "on", "1":
		return strconv.AppendBool(out, true), nil
	case "false", "f", "no", "n", "off", "0":
		return strconv.AppendBool(out, false), nil
	}
	return nil, fmt.Errorf("%.60q is neither true nor false", text)
}

// appendList makes an array of texts. It splits at the first of the separators that the cell has, so that
// "Doe, J.; Roe, R." has two elements.
func appendList(out, content []byte) (_ []byte, err error) {
	if bytes.HasPrefix(content, []byte("[")) {
		return jsontext.AppendFormat(out, content, jsontext.PreserveRawStrings(true))
	}
	var elements [][]byte
	for _, separator := range []string{"|", ";", ","} {
		if len(elements) < 2 {
			elements = bytes.Split(content, []byte(separator))
		}
	}
	out = append(out, '[')
	for _, element := range elements {
		element = bytes.TrimSpace(element)
		if len(element) == 0 {
			continue
		}
		if out, err = jsontext.AppendQuote(out, element); err != nil {
			return nil, err
		}
		out = append(out, ',')
	}
	return append(bytes.TrimSuffix(out, []byte(",")), ']'), nil
}

// sortableTime has a fixed width, so that the order of the texts is the order of the times.
const sortableTime = `"2006-01-02T15:04:05.000000000Z"`

// lastSortableTime is the last time that fits that width. The year 10000 would sort before 2000.
var lastSortableTime = time.Date(9999, time.December, 31, 23, 59, 59, 999_999_999, time.UTC)

// secondsFraction finds the fraction behind a time of day.
var secondsFraction = regexp.MustCompile(`:\d\d[.,](\d{1,9})`)

func (m *mapper) appendTime(out []byte, r *row, c *cell, text string) ([]byte, error) {
	t, zoned, err := m.readTime(unixTimeOfField, text)
	if err != nil {
		return nil, err
	}
	if t.IsZero() {
		m.warnings.add(r.line, fmt.Sprintf("%q in the column %.60q is no time, and is stored as null", text, c.name))
		return append(out, "null"...), nil
	}
	if !zoned && m.Zone == nil {
		m.warnings.add(r.line, fmt.Sprintf("the time in the column %.60q names no zone and is taken as UTC; "+
			"--time_zone names another", c.name))
	}
	if found := secondsFraction.FindStringSubmatch(text); found != nil { // parsing may have dropped it
		nanoseconds := atoi((found[1] + "00000000")[:9])
		t = t.Truncate(time.Second).Add(time.Duration(nanoseconds))
	}
	if hour, err := time.Parse("2006010215", text); err == nil && 1900 <= hour.Year() && hour.Year() < 2100 {
		m.warnings.add(r.line, fmt.Sprintf("the number in the column %.60q is read as Unix seconds, "+
			"although it could be a date with an hour; write such a time as 2031-03-25 14:00", c.name))
	}
	if t.After(lastSortableTime) {
		m.warnings.add(r.line, fmt.Sprintf("the time in the column %.60q is after the year 9999 in UTC, "+
			"and is stored as the end of that year", c.name))
		t = lastSortableTime
	}
	return t.UTC().AppendFormat(out, sortableTime), nil
}
