package transfer

import (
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

// widen changes the column's type, if necessary, so that it can represent cell and all earlier cells without
// loss.
func (c *fieldColumn) widen(cell fieldCell) {
	kind := TextColumn
	switch jsontext.Value(cell.json).Kind() {
	case 't', 'f':
		kind = BoolColumn
	case '0':
		kind = FloatColumn
		if _, err := strconv.ParseInt(string(cell.text), 10, 64); err == nil {
			kind = IntegerColumn
		}
		c.inexact = c.inexact || !fitsFloat(string(cell.text))
	}
	switch {
	case !c.filled || c.Type == kind:
		c.Type = kind
	case c.Type.IsNumber() && kind.IsNumber():
		c.Type = FloatColumn
	default:
		c.Type = TextColumn
	}
	if c.Type == FloatColumn && c.inexact {
		c.Type = TextColumn
	}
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
