package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// Survey observes all rows of all files before an import writes, to infer the types of their columns. A column gets a
// type only if all its cells have it, because a filter on a mixture of numbers and strings would miss one kind. While
// Options.Survey is set, the cells of such columns stay text. The zero value is ready to use.
type Survey struct {
	columns []*surveyedColumn
	byName  map[string]*surveyedColumn
	options Options   // of the last file
	named   []*wanted // the columns that flags name, for each file with rows
	names   fieldNames
	dates   map[string]*surveyedDates // by column name
	// hasChanges is true once a change of an incremental export has been read.
	hasChanges bool
}

type surveyedColumn struct {
	name     string
	declared cellType // empty if the type is to be inferred
	// The cells that are not empty, by kind.
	missing, numbers, bools, documents, texts int64
	firstText                                 string // describes the first text cell
	suggested                                 cellType
	separators
	infinity string // describes the first cell that is an infinity
	inexact  bool   // a float cannot hold some number
	// possibleCode describes the first cell such as +49 or 12e3. It is a number only if hasQuantity is true, because
	// some other cell is negative or has a fraction.
	possibleCode string
	hasQuantity  bool
	// hours counts the cells of a time column that are both a Unix time and a date with an hour.
	hours  int64
	stored []cellType // the types of this field in the table's documents
	// storedMarker is a marker such as "NA" that one of the table's documents has as a string in this field.
	storedMarker string
}

// settledTexts is the number of text cells after which a column is no longer examined.
const settledTexts = 100

func (s *Survey) column(c *column, declared cellType) *surveyedColumn {
	if s.byName == nil {
		s.byName = map[string]*surveyedColumn{}
	}
	if s.byName[c.name] == nil {
		s.byName[c.name] = &surveyedColumn{name: c.name, declared: declared}
		s.columns = append(s.columns, s.byName[c.name])
	}
	return s.byName[c.name]
}

// isMissing reports whether text is a usual marker for a missing value. It means null only in a column whose other
// cells are not text: NA is also the code of Namibia.
func isMissing(text []byte) bool {
	matches := func(marker []byte) bool { return bytes.EqualFold(text, marker) }
	return len(text) <= len("#DIV/0!") && countDigits(text) == 0 && slices.ContainsFunc(missingMarkers, matches)
}

var missingMarkers = bytes.Fields([]byte("NA N/A NULL NaN -NaN <NA> #N/A #DIV/0! #VALUE! #NUM! #REF! #NAME? #NULL!"))

// observe records a cell of a column whose type is to be inferred.
func (c *surveyedColumn) observe(m *mapper, line int64, seen *cell) {
	text := bytes.TrimSpace(seen.text)
	if len(text) == 0 || c.texts >= settledTexts {
		return
	}
	switch {
	case c.observeNumber(m, line, text, seen.number):
		c.numbers++
	case isMissing(text):
		c.missing++
	case infinityOf(text) != "":
		c.observeInfinity(line, text)
	case bytes.EqualFold(text, []byte("true")) || bytes.EqualFold(text, []byte("false")):
		c.bools++
	case (text[0] == '[' || text[0] == '{') && jsontext.Value(text).IsValid():
		c.documents++
	case c.texts == 0:
		c.texts, c.firstText = 1, describeCell(line, text)
		c.suggested = suggestedType(text)
	default:
		c.texts++
	}
}

func (c *surveyedColumn) observeInfinity(line int64, text []byte) {
	if c.infinity == "" {
		c.infinity = describeCell(line, text)
	}
}

// observeNumber reports whether text is a quantity. typed is true if the file's format marks it as a number.
func (c *surveyedColumn) observeNumber(m *mapper, line int64, text []byte, typed bool) bool {
	if len(text) > longestValue {
		return false
	}
	var n number
	if typed {
		n, _ = parseNumber(text, '.')
		c.uneven, c.fractions = true, c.fractions || !n.isInteger()
	} else {
		var ok bool
		n, ok = c.separators.observe(line, text, m.delimiter)
		if !ok || n.isCode() {
			return false
		}
	}
	if typed || !n.mayBeCode() {
		c.hasQuantity = c.hasQuantity || n.sign == '-' || !n.isInteger()
	} else if c.possibleCode == "" {
		c.possibleCode = describeCell(line, text)
	}
	const exactDigits = 15
	if m.Model == setting.ModelBins && (len(text) > exactDigits || len(n.exponent) > 0) {
		c.inexact = c.inexact || !fitsFloat(string(n.appendJSON(nil)))
	}
	return true
}

// suggestedType returns the type that --types could give a text cell, or "" if there is none.
func suggestedType(text []byte) cellType {
	if len(text) > longestValue {
		return ""
	}
	amount, unit := cutUnit(text)
	_, withPoint := parseNumber(amount, '.')
	_, withComma := parseNumber(amount, ',')
	if withPoint || withComma {
		if unit == "" {
			return ""
		}
		return typeNumber
	}
	if isoDate.Match(text) || clientTime.Match(text) { // these sort correctly as they are
		return ""
	}
	for _, order := range dateOrders {
		lenient := Options{DateOrder: order, CenturyStart: 1950}
		if t, _, err := lenient.readTime(unixTime, string(text)); err == nil && !t.IsZero() {
			return typeTime
		}
	}
	return ""
}

// kind returns the type of all the column's cells.
func (c *surveyedColumn) kind() cellType {
	cells := c.numbers + c.bools + c.documents + c.texts
	switch {
	case c.declared != "":
		return c.declared
	case c.infinity != "" && c.numbers == 0: // INF is also a code
	case cells == 0 && (c.missing == 0 || (len(c.stored) > 0 && !slices.Contains(c.stored, typeText))):
		return typeEmpty
	case cells == 0:
	case c.numbers == cells && !c.areMixed() && !c.areCodes() && (c.possibleCode == "" || c.hasQuantity):
		return typeNumber
	case c.bools == cells:
		return typeBool
	case c.documents == cells:
		return typeJSON
	}
	return typeText
}

// Compare records the names and types of the fields of a document that the table already has.
func (s *Survey) Compare(document []byte) {
	document = bytes.TrimSpace(document)
	if !bytes.HasPrefix(document, []byte("{")) {
		return
	}
	kinds := map[jsontext.Kind]cellType{
		'"': typeText, '0': typeNumber, 't': typeBool, 'f': typeBool, '{': typeJSON, '[': typeJSON,
	}
	eachChild(document, func(name string, value []byte) bool {
		s.names.compare(name)
		c, kind := s.byName[name], kinds[jsontext.Value(value).Kind()]
		switch {
		case c == nil || kind == "" || string(value) == `""`:
		case isMissing(bytes.Trim(value, `"`)):
			c.storedMarker = string(value)
		case !slices.Contains(c.stored, kind):
			c.stored = append(c.stored, kind)
		}
		return true
	})
}

// CanCompare reports whether the files have columns to compare with the table's documents.
func (s *Survey) CanCompare() bool { return len(s.names) > 0 }

// HasChanges reports whether the files are a log of changes, in which a key may occur repeatedly.
func (s *Survey) HasChanges() bool { return s.hasChanges }

// Conclude returns the types of the columns, and the refusals and remarks that concern all files together.
func (s *Survey) Conclude() (Inferred, []warn.Warning) {
	var found Findings
	s.reportUnseen(&found)
	s.names.report(&found)
	all := convention{flag: s.options.decimalFlag()}
	for _, c := range s.columns {
		if c.kind() == typeNumber {
			all.points = all.points || c.point != "" || c.groupsWithCommas()
			all.commas = all.commas || c.comma != ""
		}
	}
	inferred := Inferred{Types: map[string]cellType{}, Commas: map[string]bool{}, List: []string{}}
	inferred.DateOrders = s.concludeDates(&found)
	for _, c := range s.columns {
		kind := c.kind()
		if kind == typeNumber && (c.declared == "" || all.flag == 0) {
			decimal, doubt := c.decide(all, c.declared != "")
			if doubt != "" {
				found.add(0, ambiguousNumber(c.name, doubt, s.flagForText(c)))
			}
			inferred.Commas[c.name] = decimal == ','
		}
		if kind == typeNumber && c.infinity != "" && s.options.Document {
			found.add(0, InfinityRefusal(c.name).WithAdvice(fmt.Sprintf("%s, which --also_null can store as null; %s "+
				"keeps the whole column as text", c.infinity, typesFlag(c.name, typeText))))
		}
		if kind == typeTime && c.hours > 0 && c.hours == c.numbers {
			found.add(0, warn.AmbiguousNumber.Newf("the times in the column %.60q could be Unix seconds or dates with "+
				"an hour; write the latter as 2031-03-25 14:00", c.name))
		}
		if c.declared == "" {
			s.concludeType(c, &inferred, &found)
		}
	}
	return inferred, found.List()
}

func (s *Survey) concludeType(c *surveyedColumn, inferred *Inferred, found *Findings) {
	kind := c.kind()
	if s.options.Model == setting.ModelBins {
		kind = c.binKind(inferred.Commas[c.name])
	}
	if kind != typeText {
		inferred.Types[c.name] = kind
	}
	if kind != typeText && kind != typeEmpty {
		inferred.List = append(inferred.List, c.name+"="+string(kind))
	}
	switch {
	case kind != typeEmpty && len(c.stored) > 0 && !slices.Contains(c.stored, kind):
		found.add(0, c.conflict(kind))
	case kind != typeEmpty && kind != typeText && len(c.stored) == 0 && c.storedMarker != "":
		found.add(0, warn.TypeConflict.Newf("the column %.60q would be stored as %s, but the table's documents have "+
			"the string %s in that field; add %s, and import the earlier files again with that flag to make it null",
			c.name, kind, c.storedMarker, typesFlag(c.name, kind)))
	case kind != typeText:
	case c.suggested != "" && s.options.Document:
		found.add(0, remark("the column %.60q is stored as text: %s; %s converts it",
			c.name, c.firstText, typesFlag(c.name, c.suggested)))
	case c.texts == 0 && c.areCodes() && s.options.Document:
		found.add(0, remark("the column %.60q is stored as text, because it looks like codes; %s converts it",
			c.name, typesFlag(c.name, typeNumber)))
	case c.numbers >= c.texts && c.numbers > 0:
		found.add(0, remark("the column %.60q is stored as text: %s", c.name,
			cmp.Or(c.firstText, c.possibleCode, "its cells are not all numbers of one kind")))
	}
}

// conflict returns the refusal for a column whose inferred type differs from that in the table's documents.
func (c *surveyedColumn) conflict(kind cellType) warn.Warning {
	w := warn.TypeConflict.Newf("the column %.60q would be stored as %s, but the table's documents have %s in that field",
		c.name, kind, c.stored[0])
	matching := typesFlag(c.name, c.stored[0])
	if c.stored[0] == typeText || c.firstText == "" {
		return w.WithAdvice("add " + matching + " to match them")
	}
	return w.WithAdvice(c.firstText + ", which " + matching + " would change or reject; " + typesFlag(c.name, typeText) +
		" keeps it, but then import the earlier files again with that flag")
}

// binKind returns the column's type in a table of the bins model, which distinguishes integers from floats.
func (c *surveyedColumn) binKind(decimalComma bool) cellType {
	whole := !c.fractions && c.infinity == "" &&
		((decimalComma && c.openComma == "") || (!decimalComma && c.openPoint == ""))
	switch {
	case c.kind() != typeNumber || (!whole && c.inexact):
		return typeText
	case whole:
		return typeInteger
	}
	return typeFloat
}

func (s *Survey) flagForText(c *surveyedColumn) string {
	if s.options.Model == setting.ModelBins {
		return CommandLine([]string{"--text_columns", c.name})
	}
	return typesFlag(c.name, typeText)
}

// reportUnseen refuses the flags that name a field which no row of any file has.
func (s *Survey) reportUnseen(found *Findings) {
	seen := map[[2]string]bool{}
	for _, w := range s.named {
		id := [2]string{w.flag, w.name}
		seen[id] = seen[id] || w.seen
	}
	for _, w := range s.named {
		if seen[[2]string{w.flag, w.name}] {
			continue
		}
		refusal := warn.ColumnNotFound.Newf("no row has the column %q that %s names", w.name, w.flag)
		if w.topLevel && strings.Contains(w.name, ".") {
			refusal = refusal.WithAdvice("that flag applies only to top-level fields, so a nested field would be " +
				"imported unchanged")
		}
		found.add(0, refusal)
	}
}

// Flags returns the command-line flags that specify the inferred types, for the columns that --types can name.
func (s *Survey) Flags() []string {
	spellings := map[string]int{}
	for _, c := range s.columns {
		spellings[fold(c.name)]++
	}
	var items []string
	for _, c := range s.columns {
		canName := spellings[fold(c.name)] == 1 && isPrintable(lineBreaks.Replace(c.name))
		if c.declared == "" && c.kind() != typeEmpty && canName {
			items = append(items, typeItem(c.name, c.kind()))
		}
	}
	if items == nil || !s.options.Document {
		return nil
	}
	return []string{"--types", strings.Join(items, ",")}
}

// observeTime records a cell of a time column.
func (c *surveyedColumn) observeTime(text string) {
	c.numbers++
	const layout = "2006010215"
	if len(text) == len(layout) {
		if hour, err := time.Parse(layout, text); err == nil && 1900 <= hour.Year() && hour.Year() < 2100 {
			c.hours++
		}
	}
}
