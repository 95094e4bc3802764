package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cells"
)

// AllFields is the field name that selects all top-level fields of the documents.
const AllFields = "*"

// maxFieldColumns is the maximum number of columns that AllFields adds to an export. It guards against documents
// that use data as member names. docs/reference/limits.md documents this limit.
const maxFieldColumns = 2000

// fewFields is the number of fields up to which searching a document for each is faster than decoding all its members.
const fewFields = 8

// fieldPath is a field that the user has named.
type fieldPath struct {
	*expr.Paths
	isMember bool // the path is the top-level member with the column's name
}

// FieldWriter exports the fields of JSON documents as columns. The header needs the names and types of all
// fields, so the records are spooled to a temporary file until End is called.
type FieldWriter struct {
	format Format
	out    io.Writer
	paths  []fieldPath // the explicitly named fields, which come first
	listed int         // the number of columns that do not depend on the documents
	all    bool
	spool  Spool
	held   Writer // writes to spool
	// probe is used to test whether the format can store a string unchanged. It is nil for JSON Lines.
	probe RowWriter

	columns []fieldColumn // the record's own columns, followed by the fields
	places  map[string]int
	encoded bool // import would have to decode some cell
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
	given  string // the name of the type that the user has chosen, if any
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
	for _, name := range cells.RecordColumns {
		w.columns = append(w.columns, fieldColumn{Column: Column{Name: name}})
	}
	for _, text := range fields {
		if text == AllFields {
			continue
		}
		if err := w.addPath(pathOfName(text)); err != nil {
			return nil, err
		}
	}
	w.listed = len(w.columns)
	if w.held, err = newBinaryWriter(&w.spool, false); err == nil && f != JSONL {
		w.probe, err = newRowWriter(f, io.Discard, []Column{{Name: "probe"}})
	}
	return w, err
}

// addPath adds a column for a path, unless the path already has one.
func (w *FieldWriter) addPath(text string) error {
	path, err := expr.ParsePaths(text)
	if err != nil {
		return err
	}
	name := columnName(text)
	if at, exists := w.places[name]; exists {
		if !bytes.Equal(w.paths[at-firstFieldPlace].Encoded(), path.Encoded()) {
			return errors.New("two of the fields would have the same column name")
		}
		return nil
	}
	if w.placeOf(name) == maxColumns {
		return errColumns
	}
	member, _ := expr.ParsePaths("$value[" + strconv.Quote(name) + "]") // nil, and so different, if it is invalid
	w.paths = append(w.paths, fieldPath{path, bytes.Equal(path.Encoded(), member.Encoded())})
	return nil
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
	value := jsontext.Value(r.Value)
	decodes := (w.all || len(w.paths) > fewFields) && value.Kind() == '{' && value.IsValid()
	row := expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expire: expr.ExpireOf(r.Expires)}
	for i, path := range w.paths {
		if !decodes || !path.isMember {
			w.cells[firstFieldPlace+i] = cellOfJSON(expr.Extract(path.Paths, 0, row))
		}
	}
	if w.all && !r.Expires.IsZero() {
		w.cells[expiresPlace] = fieldCell{text: r.Expires.UTC().AppendFormat(nil, time.RFC3339), set: true}
	}
	if w.all && !decodes {
		w.cells[valuePlace] = fieldCell{text: r.Value, set: true}
	}
	if decodes {
		if err := w.members.each(bytes.TrimSpace(r.Value), w.setMember); err != nil {
			return err
		}
	}
	return w.convertCells()
}

func (w *FieldWriter) setMember(name string, value []byte) error {
	at, exists := w.places[name]
	switch {
	case !w.all && (!exists || !w.paths[at-firstFieldPlace].isMember):
		return nil
	case !exists && len(w.columns)-w.listed == maxFieldColumns:
		return fmt.Errorf("the documents have more than %d different fields; list the fields to export", maxFieldColumns)
	case !exists:
		at, w.cells = w.placeOf(name), append(w.cells, fieldCell{})
	}
	w.cells[at] = cellOfJSON(value)
	return nil
}

// convertCells applies the types that the user has chosen to w.cells.
func (w *FieldWriter) convertCells() (err error) {
	for i := 0; i < w.listed && err == nil; i++ {
		if w.columns[i].given != "" && w.cells[i].set {
			w.cells[i].text, err = w.columns[i].convert(w.cells[i].text)
		}
	}
	return err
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
		return fmt.Errorf("a record with the key %.60q: %w", r.HashKey, err)
	}
	for i, c := range w.cells {
		if !c.set {
			continue
		}
		if w.columns[i].given == "" {
			w.columns[i].widen(c)
		}
		w.columns[i].filled = true
		w.encoded = w.encoded || w.changes(c.text)
	}
	return w.held.Write(r)
}

// changes reports whether text must be written in base64 or with an apostrophe.
func (w *FieldWriter) changes(text []byte) bool {
	if c, ok := w.probe.(*csvWriter); ok {
		return !c.Prints(text) || c.Cell(string(text)) != string(text)
	}
	return w.probe != nil && needsBase64(w.probe, text)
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
	if w.format == JSONL {
		return w.writeJSON(columns, places)
	}
	return w.writeTable(columns, places)
}

// eachRow reads the spooled records. For each one, it fills w.cells and calls write.
func (w *FieldWriter) eachRow(write func() error) error {
	in, err := newBinaryReader(w.spool.Reader())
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

// EmptyFields returns the names of the requested fields for which no record had a value.
func (w *FieldWriter) EmptyFields() (names []string) {
	for _, c := range w.columns[firstFieldPlace:w.listed] {
		if !c.filled {
			names = append(names, c.Name)
		}
	}
	return names
}

// Close removes the temporary files.
func (w *FieldWriter) Close() (err error) {
	if w.probe != nil {
		err = w.probe.Close()
	}
	return errors.Join(err, w.spool.Close())
}
