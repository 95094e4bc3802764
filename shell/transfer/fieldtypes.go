package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/cells"
)

// This file chooses the types of a FieldWriter's columns.

// columnTypes maps the type names of export's --types to types. It includes the names used by SQL and pandas.
var columnTypes = map[string]ColumnType{
	"text": TextColumn, "string": TextColumn,
	"integer": IntegerColumn, "int": IntegerColumn, "bigint": IntegerColumn,
	"number": FloatColumn, "double": FloatColumn, "float": FloatColumn,
	"bool": BoolColumn, "boolean": BoolColumn,
	"time": InstantColumn, "timestamp": InstantColumn, "date": DateColumn,
}

// SetTypes fixes the types of columns, so that they do not depend on the exported values. Each item is COLUMN=TYPE.
// It must be called before the first write.
func (w *FieldWriter) SetTypes(items []string) error {
	for _, item := range items {
		at := strings.LastIndexAny(item, "=:")
		typeName := strings.ToLower(strings.TrimSpace(item[at+1:]))
		kind, known := columnTypes[typeName]
		if at < 0 || !known {
			return fmt.Errorf("%q is not COLUMN=TYPE; the types are text, integer, number, bool, time and date", item)
		}
		name := columnName(pathOfName(strings.TrimSpace(item[:at])))
		place, isField := w.places[name]
		own := slices.Index(cells.RecordColumns, name)
		switch {
		case isField:
		case own == hashKeyPlace || own == sortKeyPlace:
			place = own
		case w.all:
			place = w.placeOf(name)
		default:
			return fmt.Errorf("--fields does not list %q", name)
		}
		if w.columns[place].given != "" {
			return fmt.Errorf("%q is given more than once", name)
		}
		w.columns[place].Type, w.columns[place].given = kind, typeName
	}
	w.listed = len(w.columns)
	return nil
}

// cellFacts is a set of facts, each of which is true of some cell of a column. It is 0 for a column without values.
type cellFacts uint8

const (
	someText cellFacts = 1 << iota
	someBool
	someInteger
	someFloat
	someInexact   // a float64 cannot represent the number exactly
	needsEncoding // the file cannot hold the cell as text
	needsDecoding // import would have to decode the cell: it is in base64, or has an apostrophe
)

// factsOf returns the facts about a cell that is set. It is safe for concurrent use.
func (w *FieldWriter) factsOf(c *fieldCell) cellFacts {
	facts := someText
	if w.format.HasFooter() { // the other formats have no types
		facts = typeFactsOf(c)
	}
	if w.probe == nil {
		return facts
	}
	return facts | textFactsOf(w.probe, c.text)
}

func textFactsOf(w RowWriter, text []byte) cellFacts {
	c, isCSV := w.(*csvWriter)
	if isCSV && c.IsPlain(text) {
		return 0
	}
	switch encodes := needsBase64(w, text); {
	case encodes && isCSV && c.Prints(text): // only a file with cells.Base64Column would lose its apostrophes
		return needsEncoding
	case encodes:
		return needsEncoding | needsDecoding
	case isCSV && c.Defuses(text):
		return needsDecoding
	}
	return 0
}

func typeFactsOf(c *fieldCell) cellFacts {
	const exactDigits = 15 // a float64 preserves that many
	switch jsontext.Value(c.json).Kind() {
	case 't', 'f':
		return someBool
	case '0':
	default:
		return someText
	}
	facts, fraction := someFloat, bytes.IndexByte(c.text, '.') >= 0
	if !fraction {
		if _, err := strconv.ParseInt(string(c.text), 10, 64); err == nil {
			facts = someInteger
		}
	}
	isShort := len(c.text) <= exactDigits && bytes.IndexByte(c.text, 'e') < 0 && bytes.IndexByte(c.text, 'E') < 0
	if !isShort && !fitsFloat(string(c.text)) {
		facts |= someInexact
	}
	return facts
}

// columnType returns the type that can represent all cells without loss.
func (f cellFacts) columnType() ColumnType {
	switch f &^ (needsEncoding | needsDecoding) {
	case someBool:
		return BoolColumn
	case someInteger, someInteger | someInexact:
		return IntegerColumn
	case someFloat, someFloat | someInteger:
		return FloatColumn
	}
	return TextColumn
}

// convert returns a cell's text in the syntax of the column's given type, or an error if it is not of that type.
func (c *fieldColumn) convert(text []byte) ([]byte, error) {
	converted, err := convertCell(c.Type, string(text))
	if err != nil {
		return nil, fmt.Errorf("--types makes the column %.60q %s, but %.60q %w; choose another type, such as text",
			c.Name, c.given, text, err)
	}
	return []byte(converted), nil
}

// convertCell is like fieldColumn.convert. Its error is a predicate of text.
func convertCell(kind ColumnType, text string) (string, error) {
	switch kind {
	case IntegerColumn, FloatColumn:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || !jsontext.Value(text).IsValid() {
			return "", errors.New("is not a number")
		}
		if _, err := strconv.ParseInt(text, 10, 64); err == nil || kind == FloatColumn {
			return text, nil
		}
		if f != math.Trunc(f) || math.Abs(f) >= 1<<53 || !fitsFloat(text) {
			return "", errors.New("is not a 64-bit integer")
		}
		return strconv.FormatInt(int64(f), 10), nil
	case BoolColumn:
		if text != "true" && text != "false" {
			return "", errors.New("is neither true nor false")
		}
	case DateColumn:
		if _, err := time.Parse(time.DateOnly, text); err != nil {
			return "", errors.New("is not a date such as 2031-03-02")
		}
	case InstantColumn:
		text = strings.Replace(text, " ", "T", 1)
		if _, err := time.Parse(time.RFC3339, text); err != nil {
			return "", errors.New("is not a time with a zone, such as 2031-03-02T10:00:00Z")
		}
	}
	return text, nil
}
