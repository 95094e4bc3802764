package transfer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// AllFields is the field name that selects all top-level fields of the documents.
const AllFields = "*"

// maxFieldColumns is the maximum number of field columns in an export. It guards against documents that use
// data as member names. docs/reference/limits.md documents this limit.
const maxFieldColumns = 2000

// FieldWriter exports the fields of JSON documents as columns. The header needs the names and types of all
// fields, so the records are spooled to a temporary file until End is called.
type FieldWriter struct {
	csvCells
	format Format
	out    io.Writer
	paths  *expr.Paths // the explicitly named fields, which come first; nil if there are none
	named  int
	all    bool
	spool  *os.File
	held   Writer // writes to spool
	// probe is used to test whether the format can store a string unchanged. It is nil for formats that can
	// store any string.
	probe RowWriter

	columns []fieldColumn // the record's own columns, followed by the fields
	places  map[string]int
	encoded bool // some cell needs base64
	members memberReader
	cells   []fieldCell
}

// The indexes of the columns that come from the record itself, which precede the columns for document fields.
const (
	hashKeyPlace = iota
	sortKeyPlace
	valuePlace // used for values that are not JSON objects
	expiresPlace
	firstFieldPlace
)

type fieldColumn struct {
	Column
	filled bool
	// inexact is true if a float64 cannot represent one of the column's numbers exactly.
	inexact bool
}

// fieldCell is the value of one column in the current row. set is false if the field is missing or null.
type fieldCell struct {
	json []byte // nil in the record's own columns
	text []byte // the decoded content for a string, and the JSON text otherwise
	set  bool
}

// NewFieldWriter returns a writer that exports the given field paths to out. One of the paths may be
// AllFields. The caller must close the writer.
func NewFieldWriter(f Format, out io.Writer, fields []string) (_ *FieldWriter, err error) {
	w := &FieldWriter{format: f, out: out, places: map[string]int{}, all: slices.Contains(fields, AllFields)}
	if f == Binary {
		return nil, errors.New("the binary format has no columns; use csv, xlsx, parquet or jsonl")
	}
	for _, name := range recordHeader {
		w.columns = append(w.columns, fieldColumn{Column: Column{Name: name}})
	}
	var paths []string
	for _, path := range fields {
		path = pathOfName(path)
		if path != AllFields && !slices.Contains(paths, path) {
			paths = append(paths, path)
			w.placeOf(columnName(path))
		}
	}
	w.named = len(paths)
	if len(w.places) < w.named {
		return nil, errors.New("two of the fields would have the same column name")
	}
	if w.named > 0 {
		if w.paths, err = expr.ParsePaths(paths...); err != nil {
			return nil, err
		}
	}
	if err := w.open(); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// pathOfName converts a column name to a field path if the name is in double quotes, or if it contains a space
// and is not a valid path. Any other text is returned unchanged.
func pathOfName(text string) string {
	name, err := strconv.Unquote(text)
	if err != nil || text[0] != '"' {
		if _, err := expr.ParsePaths(text); err == nil || !strings.Contains(text, " ") {
			return text
		}
		name = text
	}
	return "$value[" + strconv.Quote(name) + "]"
}

// columnName returns the column name for a path: the path itself, or the unquoted name for a field that had
// to be quoted.
func columnName(path string) string {
	if quoted, ok := strings.CutPrefix(path, "$value["); ok {
		if name, err := strconv.Unquote(strings.TrimSuffix(quoted, "]")); err == nil {
			return name
		}
	}
	return strings.ReplaceAll(path, "`", "")
}

func (w *FieldWriter) open() (err error) {
	if w.format.HasFooter() {
		if w.probe, err = newRowWriter(w.format, io.Discard, []Column{{Name: "probe"}}); err != nil {
			return err
		}
	}
	if w.spool, err = os.CreateTemp("", "arion-export-*"); err != nil {
		return err
	}
	w.held, err = newBinaryWriter(w.spool, false)
	return err
}

func (w *FieldWriter) placeOf(name string) int {
	if _, known := w.places[name]; !known {
		w.places[name] = len(w.columns)
		w.columns = append(w.columns, fieldColumn{Column: Column{Name: name}})
	}
	return w.places[name]
}

// split fills w.cells from record r, and adds a column for each new field.
func (w *FieldWriter) split(r Record) error {
	w.cells = append(w.cells[:0], make([]fieldCell, len(w.columns))...)
	w.cells[hashKeyPlace] = fieldCell{text: r.HashKey, set: true}
	w.cells[sortKeyPlace] = fieldCell{text: r.SortKey, set: true}
	row := expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value}
	for i := range w.named {
		w.cells[firstFieldPlace+i] = cellOfJSON(expr.Extract(w.paths, i, row))
	}
	if !w.all {
		return nil
	}
	if !r.Expires.IsZero() {
		w.cells[expiresPlace] = fieldCell{text: r.Expires.UTC().AppendFormat(nil, time.RFC3339), set: true}
	}
	if value := jsontext.Value(r.Value); value.Kind() != '{' || !value.IsValid() {
		w.cells[valuePlace] = fieldCell{text: r.Value, set: true}
		return nil
	}
	return w.members.each(bytes.TrimSpace(r.Value), func(name string, value []byte) error {
		at := w.placeOf(name)
		if len(w.places) > maxFieldColumns {
			return fmt.Errorf("the documents have more than %d different fields; list the fields to export", maxFieldColumns)
		}
		if at == len(w.cells) {
			w.cells = append(w.cells, fieldCell{})
		}
		w.cells[at] = cellOfJSON(value)
		return nil
	})
}

func cellOfJSON(value []byte) fieldCell {
	if len(value) == 0 || value[0] == 'n' {
		return fieldCell{json: value}
	}
	text, err := decodeJSON(value, false)
	if err != nil { // a string with an unpaired surrogate is exported with its escapes
		text = value
	}
	return fieldCell{json: value, text: text, set: true}
}

// Write implements Writer.
func (w *FieldWriter) Write(r Record) error {
	if err := w.split(r); err != nil {
		return err
	}
	for i, c := range w.cells {
		if c.set {
			w.columns[i].widen(c)
			w.encoded = w.encoded || w.probe != nil && needsBase64(w.probe, c.text)
		}
	}
	return w.held.Write(r)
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
		f, err := strconv.ParseFloat(string(cell.text), 64)
		c.inexact = c.inexact || err != nil || !keepsDigits(string(cell.text), f)
	}
	switch {
	case !c.filled || c.Type == kind:
		c.Type, c.filled = kind, true
	case c.Type.IsNumber() && kind.IsNumber():
		c.Type = FloatColumn
	default:
		c.Type = TextColumn
	}
	if c.Type == FloatColumn && c.inexact {
		c.Type = TextColumn
	}
}

// Flush does nothing, because no output is written until End.
func (w *FieldWriter) Flush() error { return nil }

// header returns the columns of the file and their indexes in w.cells.
func (w *FieldWriter) header() (columns []Column, places []int) {
	for i, c := range w.columns {
		if (i == valuePlace || i == expiresPlace) && !c.filled {
			continue
		}
		if i < firstFieldPlace {
			c.Name = w.unusedName(c.Name)
		}
		if i == expiresPlace {
			c.Type = TimeColumn
		}
		c.Optional = i > sortKeyPlace
		columns = append(columns, c.Column)
		places = append(places, i)
	}
	return columns, places
}

// unusedName prefixes name with underscores until it differs from every field name.
func (w *FieldWriter) unusedName(name string) string {
	for w.places[name] != 0 {
		name = "_" + name
	}
	return name
}

// End writes the header and all spooled records to the output.
func (w *FieldWriter) End() error {
	if err := w.held.End(); err != nil {
		return err
	}
	columns, places := w.header()
	switch {
	case w.format.HasFooter():
		return w.writeTable(columns, places)
	case w.format == JSONL:
		return w.writeJSON(columns, places)
	}
	return w.writeCSV(columns, places)
}

// eachRow reads the spooled records. For each one, it fills w.cells and calls write.
func (w *FieldWriter) eachRow(write func() error) error {
	if _, err := w.spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	in, err := newBinaryReader(bufio.NewReader(w.spool))
	if err != nil {
		return err
	}
	for {
		r, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = w.split(r)
		}
		if err == nil {
			err = write()
		}
		if err != nil {
			return fmt.Errorf("a record with the key %.60q: %w", r.HashKey, err)
		}
	}
}

// Warnings reports the requested fields that no record has, and the number of cells that were escaped for
// CSV.
func (w *FieldWriter) Warnings() (all []warn.Warning) {
	for _, c := range w.columns[firstFieldPlace : firstFieldPlace+w.named] {
		if !c.filled {
			all = append(all, warn.FieldWithoutValues.Newf("no exported record has a value in the field %.60q", c.Name))
		}
	}
	return append(all, w.csvCells.Warnings()...)
}

// Close removes the temporary files.
func (w *FieldWriter) Close() (err error) {
	if w.probe != nil {
		err = w.probe.Close()
	}
	if w.spool != nil {
		err = errors.Join(err, w.spool.Close(), os.Remove(w.spool.Name()))
	}
	return err
}
