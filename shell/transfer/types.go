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

	"github.com/arionkv/arion/shell/warn"
)

// cellType determines how a cell is converted to JSON in a document.
type cellType string

const (
	typeText   cellType = "text"
	typeNumber cellType = "number"
	typeBool   cellType = "bool"
	typeJSON   cellType = "json"
	typeList   cellType = "list"
	typeTime   cellType = "time"
)

// typeNames maps the type names accepted by --types to types. It includes the names used by SQL and pandas.
var typeNames = map[string]cellType{
	"text": typeText, "string": typeText, "str": typeText,
	"number": typeNumber, "int": typeNumber, "integer": typeNumber, "float": typeNumber, "double": typeNumber,
	"decimal": typeNumber, "numeric": typeNumber,
	"bool": typeBool, "boolean": typeBool, "json": typeJSON, "list": typeList, "array": typeList,
	"time": typeTime, "date": typeTime, "datetime": typeTime, "timestamp": typeTime,
}

// Types specifies the column types for importing rows as documents. With the zero value, every CSV cell is
// text.
type Types struct {
	// Auto enables type inference for the columns that have no explicit type. Inferred holds the result.
	Auto     bool
	Inferred InferredTypes
	allText  bool
	names    []string
	given    map[string]cellType // by folded name
}

// InferredTypes maps exact column names to their inferred types. Text columns are omitted.
type InferredTypes map[string]cellType

// ParseTypes parses the items of --types. Each item is auto, text or COLUMN=TYPE.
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
			return t, fmt.Errorf("invalid --types entry %q; give auto, or COLUMN=TYPE with text, number, bool, time, list or json", item)
		case t.given[fold(name)] == kind: // allow duplicates, because two warnings may suggest the same item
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

// typeItem formats a COLUMN=TYPE item for --types. The flag's value is parsed as CSV, so the item is quoted
// if necessary.
func typeItem(name string, kind cellType) string {
	item := lineBreaks.Replace(name) + "=" + string(kind)
	if strings.ContainsAny(item, `,"`) {
		return `"` + strings.ReplaceAll(item, `"`, `""`) + `"`
	}
	return item
}

// typesFlag returns a --types flag that contains the given items and infers the types of all other columns.
func typesFlag(items ...string) string {
	return "--types " + shellWord("auto,"+strings.Join(items, ","))
}

// wordWith returns a shell-quoted value for --types. The value lists the types in t, followed by the given type
// for the named column.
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

// appendField converts a cell to the JSON value of a document field, and appends it to out.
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

// isNumber reports whether the file format itself marks c as a number.
func (r *row) isNumber(c *cell) bool {
	return c.number || (r.json && jsontext.Value(c.text).Kind() == '0')
}

// appendAs converts a cell's content to JSON of the given type, and appends it to out.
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
	// writtenNumber matches a human-formatted number, and captures its sign, integer part, fraction and
	// exponent. Commas are thousands separators only if no other separator is used, because in 1 234,567 the
	// comma is decimal.
	writtenNumber = regexp.MustCompile(`^([-+\x{2212}]?)` +
		`(\d*|[1-9]\d{0,2}(?:(?:,\d{3})+|(?:[ '\x{a0}\x{202f}\x{2019}]\d{3})+))(?:\.(\d*))?([eE][-+]?\d{1,3})?$`)
	nonDigits = regexp.MustCompile(`\D`)
	// commaThousands matches a number such as 1,234, whose comma could be either a thousands separator or a
	// decimal comma.
	commaThousands = regexp.MustCompile(`^\D?[1-9]\d{0,2},\d{3}$`)
)

// appendNumber converts a formatted number to a JSON number and appends it to out. It keeps all digits,
// because queries compare and add numbers exactly.
func (m *mapper) appendNumber(out []byte, r *row, c *cell, written string) ([]byte, error) {
	text, unit := cutUnit(written)
	switch {
	case m.DecimalComma:
		text = commaToPoint.Replace(text)
	case strings.Contains(text, "."):
		m.notePoint(r, c, text)
	case strings.Contains(text, ",") && commaThousands.MatchString(text):
		m.warnings.add(r.line, warn.AmbiguousComma.With(c.name))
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
		m.warnings.add(r.line, warn.LeadingZeros.With(c.name))
	}
	whole := strings.TrimLeft(nonDigits.ReplaceAllString(parts[2], ""), "0")
	out = append(out, cmp.Or(whole, "0")...)
	if parts[3] != "" {
		out = append(out, "."+parts[3]...)
	}
	return append(out, parts[4]...), m.dropUnit(r, c, unit)
}

// adviceOnNumber returns advice on a flag that would make a non-numeric cell acceptable, or "" if there is
// none.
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

// couldBeNull reports whether --null could apply to c, which must be an unquoted cell and not JSON.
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

// appendList converts a cell to a JSON array of strings. It splits at "|", ";" or ",", using the first of
// these that occurs in the cell, so that "Doe, J.; Roe, R." has two elements.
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

// sortableTime is the layout in which times are stored. It has a fixed width, so that the strings sort in
// chronological order.
const sortableTime = `"2006-01-02T15:04:05.000000000Z"`

// lastSortableTime is the latest time that fits the sortableTime layout. The year 10000 would sort before 2000.
var lastSortableTime = time.Date(9999, time.December, 31, 23, 59, 59, 999_999_999, time.UTC)

// secondsFraction matches the fractional seconds of a time of day.
var secondsFraction = regexp.MustCompile(`:\d\d[.,](\d{1,9})`)

func (m *mapper) appendTime(out []byte, r *row, c *cell, text string) ([]byte, error) {
	t, zoned, err := m.readTime(unixTimeOfField, text)
	if err != nil {
		return nil, err
	}
	if t.IsZero() {
		m.warnings.add(r.line, warn.InvalidTime.With(text, c.name))
		return append(out, "null"...), nil
	}
	if !zoned && m.Zone == nil {
		m.warnings.add(r.line, warn.NoTimeZone.With(c.name))
	}
	if found := secondsFraction.FindStringSubmatch(text); found != nil { // parsing may have dropped the fraction
		nanoseconds := atoi((found[1] + "00000000")[:9])
		t = t.Truncate(time.Second).Add(time.Duration(nanoseconds))
	}
	if hour, err := time.Parse("2006010215", text); err == nil && 1900 <= hour.Year() && hour.Year() < 2100 {
		m.warnings.add(r.line, warn.AmbiguousUnixTime.With(c.name))
	}
	if t.After(lastSortableTime) {
		m.warnings.add(r.line, warn.TimeOutOfRange.With(c.name))
		t = lastSortableTime
	}
	return t.UTC().AppendFormat(out, sortableTime), nil
}
