package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/client/typed"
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
	// typeEmpty is inferred for a column without values.
	typeEmpty cellType = "empty"
	// Bins have these types instead of typeNumber.
	typeInteger cellType = "int"
	typeFloat   cellType = "float"
)

// typeNames maps the type names accepted by --types to types. It includes the names used by SQL and pandas.
var typeNames = map[string]cellType{
	"text": typeText, "string": typeText, "str": typeText,
	"number": typeNumber, "int": typeNumber, "integer": typeNumber, "float": typeNumber, "double": typeNumber,
	"decimal": typeNumber, "numeric": typeNumber,
	"bool": typeBool, "boolean": typeBool, "json": typeJSON, "list": typeList, "array": typeList,
	"time": typeTime, "date": typeTime, "datetime": typeTime, "timestamp": typeTime,
}

// Types holds the column types that --types gives. The types of the other columns are inferred.
type Types struct {
	allText bool // the other columns are text instead
	names   []string
	given   map[string]cellType // by folded name
}

// Inferred is the result of a Survey, by exact column name. Resume files store it.
type Inferred struct {
	// Types omits text columns.
	Types map[string]cellType `json:"types"`
	// Commas says whether a column of numbers has a decimal comma.
	Commas map[string]bool `json:"decimal_commas,omitempty"`
	// DateOrders has "dmy" or "mdy" for a column of times whose cells show the order of day and month.
	DateOrders map[string]string `json:"date_orders,omitempty"`
	// List describes Types as COLUMN=TYPE items, in the order of the columns.
	List []string `json:"type_list"`
}

// ParseTypes parses the items of --types. Each item is auto, text or COLUMN=TYPE.
func ParseTypes(items []string) (Types, error) {
	t, auto := Types{given: map[string]cellType{}}, false
	for _, item := range items {
		at := strings.LastIndexAny(item, "=:")
		word := strings.ToLower(strings.TrimSpace(item[at+1:]))
		name, kind := item[:max(at, 0)], typeNames[word]
		switch {
		case at < 0 && word == "auto":
			auto = true
		case at < 0 && kind == typeText:
			t.allText = true
		case name == "" || kind == "":
			return t, fmt.Errorf(
				"invalid --types entry %q; give auto, or COLUMN=TYPE with text, number, bool, time, list or json",
				item,
			)
		case t.given[fold(name)] == kind: // allow duplicates, because two warnings may suggest the same item
		case t.given[fold(name)] != "":
			return t, fmt.Errorf("--types names the column %q twice", name)
		default:
			t.names = append(t.names, name)
			t.given[fold(name)] = kind
		}
	}
	if auto && t.allText {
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

// typesFlag returns the flag that gives one column a type.
func typesFlag(name string, kind cellType) string {
	return CommandLine([]string{"--types", typeItem(name, kind)})
}

// lineBreaks replaces line breaks and non-breaking spaces, which cannot be pasted into a command, with
// spaces. The result still matches the same column name.
var lineBreaks = strings.NewReplacer("\r\n", " ", "\n", " ", "\u00a0", " ")

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// typing says how the cells of one column are converted.
type typing struct {
	kind     cellType // empty for a JSON field that keeps its type
	decimal  byte     // 0 while a survey is to decide it
	surveyed *surveyedColumn
	member   []byte // the quoted name and a colon; nil if the name is not valid UTF-8
}

func (m *mapper) typingOf(r *row, c *cell) *typing {
	if c.typing != nil {
		return c.typing
	}
	t := &typing{kind: m.Types.given[c.folded], decimal: m.decimalFlag()}
	if quoted, err := jsontext.AppendQuote(nil, c.name); err == nil {
		t.member = quoted
		t.member = append(t.member, ':')
	}
	asText := m.Types.allText || slices.ContainsFunc(m.textColumns, func(w *wanted) bool { return w.matches(c.column) })
	inferred := t.kind == "" && !r.json && !asText
	if m.Survey != nil && (inferred || t.kind == typeNumber || t.kind == typeTime) {
		t.surveyed = m.Survey.column(c.column, t.kind)
	}
	if m.Survey != nil && (!r.json || m.Merge) {
		m.Survey.names.observe(c.name)
	}
	if t.kind == "" && !r.json {
		t.kind = cmp.Or(m.Inferred.Types[c.name], typeText)
	}
	switch comma, decided := m.Inferred.Commas[c.name]; {
	case comma:
		t.decimal = ','
	case decided || (t.decimal == 0 && m.Survey == nil):
		t.decimal = '.'
	}
	c.typing = t
	return t
}

// appendField converts a cell to a member of a document, and appends it to out.
func (m *mapper) appendField(out []byte, r *row, c *cell) (_ []byte, err error) {
	t := m.typingOf(r, c)
	if t.member == nil {
		return nil, errors.New("the name is not valid UTF-8")
	}
	out = append(out, t.member...)
	content := c.text
	switch {
	case r.isNull(c):
		return append(out, "null"...), nil
	case t.kind == "" && !c.explicit: // otherwise, it is text that export has put into base64
		return appendCompact(out, c.text, !m.rawBytes)
	case r.json:
		if content, err = r.bytes(c); err != nil {
			return nil, err
		}
	}
	if t.kind != typeText && t.kind != "" {
		return m.appendAs(out, r, c, bytes.TrimSpace(content))
	}
	if t.surveyed != nil {
		t.surveyed.observe(m, r.line, c)
	}
	return jsontext.AppendQuote(out, content)
}

// appendAs converts a cell's trimmed content to JSON of its column's type, and appends it to out.
func (m *mapper) appendAs(out []byte, r *row, c *cell, content []byte) ([]byte, error) {
	switch kind := c.typing.kind; {
	case kind == typeList:
		return appendList(out, content)
	case len(content) == 0 || isMissing(content):
		return append(out, "null"...), nil
	case kind == typeNumber && infinityOf(content) != "":
		if c.typing.surveyed != nil {
			c.typing.surveyed.observeInfinity(r.line, content)
		}
		return strconv.AppendQuote(out, infinityOf(content)), nil
	case kind == typeNumber:
		return m.appendNumber(out, r, c, content)
	case kind == typeBool:
		return appendBool(out, string(content))
	case kind == typeTime:
		return m.appendTime(out, r, c, string(content))
	}
	return jsontext.AppendFormat(out, content, jsontext.PreserveRawStrings(true))
}

// appendNumber converts a formatted number to a JSON number and appends it to out.
func (m *mapper) appendNumber(out []byte, r *row, c *cell, written []byte) ([]byte, error) {
	if c.number || (r.json && jsontext.Value(c.text).Kind() == '0') { // the format marks it as a number
		return append(out, written...), nil
	}
	text, unit := written, ""
	n, ok := parseNumber(text, cmp.Or(c.typing.decimal, '.'))
	if !ok {
		text, unit = cutUnit(written)
		n, ok = parseNumber(text, cmp.Or(c.typing.decimal, '.'))
	}
	if c.typing.decimal == 0 {
		n, ok = c.typing.surveyed.separators.observe(r.line, text, m.delimiter)
	}
	if !ok {
		return nil, fmt.Errorf("%.60q is not a number; --null names the text of missing values", written)
	}
	if n.hasLeadingZero() {
		m.warnings.add(r.line, warn.ValueChanged.Newf(
			"a number in the column %.60q loses its leading zeros; the type text keeps them", c.name))
	}
	return n.appendJSON(out), m.dropUnit(c, unit)
}

// dropUnit says in the summary that a number's unit is not stored. It returns an error if the column has already used
// a different unit, because the stored numbers would be indistinguishable.
func (m *mapper) dropUnit(c *cell, unit string) error {
	switch {
	case unit == "" || unit == c.unit:
	case c.unit != "":
		return fmt.Errorf("it has the sign %s, and earlier cells have %s", unit, c.unit)
	default:
		c.unit = unit
		m.warnings.add(0, remark("the numbers in the column %.60q are stored without their %s", c.name, unit))
	}
	return nil
}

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

// lastSortableTime is the latest time that typed.TimeKey can write. The year 10000 would sort before 2000.
var lastSortableTime = time.Date(9999, time.December, 31, 23, 59, 59, 999_999_999, time.UTC)

var (
	// secondsFraction matches the fractional seconds of a time of day.
	secondsFraction = regexp.MustCompile(`:\d\d[.,](\d{1,9})`)
	isoDate         = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	clientTime      = regexp.MustCompile(`T\d\d:\d\d:\d\d\.\d{9}Z$`)
	dateOrders      = []string{"mdy", "dmy"}
)

// readExactTime parses a time that is data rather than an expiry, and so keeps fractions of a second.
func (o *Options) readExactTime(text string) (t time.Time, zoned bool, err error) {
	t, zoned, err = o.readTime(unixTimeOfField, text)
	if err != nil || t.Nanosecond() != 0 || !strings.ContainsAny(text, ".,") {
		return t, zoned, err
	}
	if found := secondsFraction.FindStringSubmatch(text); found != nil {
		t = t.Add(time.Duration(atoi((found[1] + "00000000")[:9])))
	}
	return t, zoned, nil
}

// appendTime appends a time in the format of the client libraries, which sorts in chronological order.
func (m *mapper) appendTime(out []byte, r *row, c *cell, text string) ([]byte, error) {
	t, zoned, err := m.forDate(c, text).readExactTime(text)
	if err != nil {
		return nil, err
	}
	if t.IsZero() {
		m.warnings.add(r.line, warn.ValueChanged.Newf("%q in the column %.60q is no time, and becomes null", text, c.name))
		return append(out, "null"...), nil
	}
	if c.typing.surveyed != nil {
		c.typing.surveyed.observeTime(text)
	}
	m.noteZone(c, zoned)
	if t.After(lastSortableTime) {
		m.warnings.add(r.line, warn.ValueChanged.Newf(
			"the time in the column %.60q is after the year 9999 in UTC, and is stored as the end of that year", c.name))
		t = lastSortableTime
	}
	return strconv.AppendQuote(out, typed.TimeKey(t)), nil
}
