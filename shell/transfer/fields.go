package transfer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cells"
)

// AllFields is the field name that selects all top-level fields of the documents.
const AllFields = "*"

// maxFieldColumns is the maximum number of columns that AllFields adds to an export. It guards against documents
// that use data as member names. docs/reference/limits.md documents this limit.
const maxFieldColumns = 2000

// fieldPath is a field that the user has named.
type fieldPath struct {
	*expr.Paths
	isMember bool // the path is the top-level member with the column's name
}

// FieldWriter exports the fields of JSON documents as columns. The header needs the names and types of all
// fields, so the cells are spooled to a temporary file until End is called.
type FieldWriter struct {
	format Format
	out    io.Writer
	paths  []fieldPath // the explicitly named fields, which come first
	listed int         // the number of columns that do not depend on the documents
	all    bool
	spool  Spool
	// probe is used to test whether the format can store a string unchanged. It is nil for JSON Lines.
	probe     RowWriter
	splitters sync.Pool

	mu      sync.Mutex    // guards the fields below during calls to Encode
	columns []fieldColumn // the record's own columns, followed by the fields
	places  map[string]int
}

// The indexes of the columns that come from the record itself, which precede the columns for document fields.
const (
	hashKeyPlace = iota
	sortKeyPlace
	valuePlace // used for values that are not JSON objects
	expiresPlace
	permanentPlace
	hashExpiresPlace
	fieldExpiresPlace
	firstFieldPlace
)

type fieldColumn struct {
	Column
	given string // the name of the type that the user has chosen, if any
	seen  cellFacts
}

// NewFieldWriter returns a writer that exports the given field paths to out. One of the paths may be
// AllFields. The caller must close the writer.
func NewFieldWriter(f Format, out io.Writer, fields []string) (_ *FieldWriter, err error) {
	w := &FieldWriter{format: f, out: out, places: map[string]int{}, all: slices.Contains(fields, AllFields)}
	if f == Binary {
		return nil, errors.New("the binary format has no columns; use csv, xlsx, parquet or jsonl")
	}
	for _, name := range cells.RecordColumnsWith(true, true) {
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
	w.splitters.New = w.newSplitter
	if f != JSONL {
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

// placeOfMember is like placeOf for a member of a document. It is safe for concurrent use.
func (w *FieldWriter) placeOfMember(name string) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, known := w.places[name]; !known && len(w.columns)-w.listed == maxFieldColumns {
		return 0, fmt.Errorf("the documents have more than %d different fields; list the fields to export", maxFieldColumns)
	}
	return w.placeOf(name), nil
}

// Write implements Writer.
func (w *FieldWriter) Write(r Record) error {
	row, err := w.Encode(nil, []Record{r})
	if err != nil {
		return err
	}
	return w.WriteEncoded(row)
}

// WriteEncoded implements PageWriter.
func (w *FieldWriter) WriteEncoded(page []byte) error {
	_, err := w.spool.Write(page)
	return err
}

// Flush does nothing, because no output is written until End.
func (w *FieldWriter) Flush() error { return nil }

// header returns the columns of the file and their places.
func (w *FieldWriter) header() (columns []Column, places []int) {
	for i, c := range w.columns {
		if i >= valuePlace && i < firstFieldPlace && c.seen == 0 {
			continue
		}
		if c.given == "" {
			c.Type = c.seen.columnType()
		}
		if i >= expiresPlace && i < firstFieldPlace {
			c.Type = ownColumn(c.Name).Type
		}
		if i < firstFieldPlace {
			c.Name = w.unusedName(c.Name)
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
	columns, places := w.header()
	if w.format == JSONL {
		return w.writeJSON(columns, places)
	}
	return w.writeTable(columns, places)
}

// eachRow calls write with the cells of each spooled row, indexed by place. They are valid only during the call.
func (w *FieldWriter) eachRow(write func([]spooledCell) error) error {
	in := bufio.NewReaderSize(w.spool.Reader(), writeBuffer)
	row, length := []byte(nil), make([]byte, 4)
	spooled := make([]spooledCell, len(w.columns))
	for {
		_, err := io.ReadFull(in, length)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			size := int(binary.BigEndian.Uint32(length))
			row = slices.Grow(row[:0], size)[:size]
			_, err = io.ReadFull(in, row)
		}
		if err != nil {
			return err
		}
		decodeRow(spooled, row)
		if err := write(spooled); err != nil {
			return err
		}
	}
}

// EmptyFields returns the names of the requested fields for which no record had a value.
func (w *FieldWriter) EmptyFields() (names []string) {
	for _, c := range w.columns[firstFieldPlace:w.listed] {
		if c.seen == 0 {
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
