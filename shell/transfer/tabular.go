package transfer

import (
	"fmt"
	"io"
	"slices"

	"github.com/arionkv/arion/shell/cells"
)

// Column describes a column for a RowWriter.
type Column struct {
	Name string
	Type ColumnType
	// Optional is true if the column's cells may be NullCell.
	Optional bool
}

// ColumnType is the data type of a column. Cells are always passed as text, and the writer converts them to
// this type.
type ColumnType int

// Column types. Numbers and booleans use JSON syntax.
const (
	TextColumn ColumnType = iota
	TimeColumn            // empty, or in RFC 3339
	IntegerColumn
	FloatColumn
	BoolColumn
	InstantColumn // like TimeColumn, but stored in microseconds rather than milliseconds
	DateColumn    // as in 2031-03-02
)

// IsNumber reports whether t is a numeric type.
func (t ColumnType) IsNumber() bool { return t == IntegerColumn || t == FloatColumn }

// NullCell represents a missing value. It cannot be confused with real text, because text with control
// characters is written in base64.
const NullCell = "\x00"

// RowWriter writes a CSV file, a workbook or a Parquet file. Close releases its resources, but not the output.
type RowWriter interface {
	io.Closer
	// Keeps reports whether text can be written and read back unchanged.
	Keeps(text []byte) bool
	// Write adds a row. It must have one cell per column. It does not retain the cells.
	Write(cells [][]byte) error
	// End completes the file.
	End() error
}

// CellsOf converts texts to the cells of a row.
func CellsOf(texts ...string) [][]byte {
	row := make([][]byte, len(texts))
	for i, text := range texts {
		row[i] = []byte(text)
	}
	return row
}

// tabularWriter writes whole records as rows.
type tabularWriter struct {
	RowWriter
	header []string
	marks  Marks
	row    [][]byte
}

// newRowWriter returns a writer for a file with the given columns. Only a workbook and a Parquet file get their
// header from it.
func newRowWriter(f Format, out io.Writer, columns []Column) (RowWriter, error) {
	if !f.HasFooter() {
		return newCSVWriter(f, out), nil
	}
	create := libraries.NewWorkbook
	if f == Parquet {
		create = libraries.NewParquet
	}
	if create == nil {
		return nil, fmt.Errorf("this program cannot write the format %s", f)
	}
	return create(out, columns)
}

func newTabularWriter(f Format, out io.Writer, names []string, marks Marks, resume bool) (Writer, error) {
	header := append(slices.Clone(names), cells.Base64Column)
	var columns []Column
	for _, name := range header {
		columns = append(columns, ownColumn(name))
	}
	rows, err := newRowWriter(f, out, columns)
	if err == nil && !f.HasFooter() && !resume {
		err = rows.Write(CellsOf(header...))
	}
	if err != nil {
		return nil, err
	}
	w := &tabularWriter{RowWriter: rows, header: header, marks: marks}
	if c, ok := rows.(*csvWriter); ok {
		return &csvRecordWriter{w, c}, nil
	}
	return w, nil
}

func (w *tabularWriter) Write(r Record) (err error) {
	if w.row, err = w.rowOf(w.row, r); err != nil {
		return err
	}
	if err := w.RowWriter.Write(w.row); err != nil {
		return fmt.Errorf("a record with the key %.60q: %w", r.HashKey, err)
	}
	return nil
}

// rowOf returns the cells of a record, using buf as storage. It is safe for concurrent use.
func (w *tabularWriter) rowOf(buf [][]byte, r Record) ([][]byte, error) {
	row, err := r.appendCells(buf[:0])
	row = w.marks.appendCells(row, &r)
	var encoded cells.Base64List
	for i, b := range row {
		if (len(b) > 0 && needsBase64(w.RowWriter, b)) || (i == 0 && r.isKeyless()) {
			row[i] = []byte(encoded.Encode(w.header[i], b))
		}
	}
	return append(row, []byte(encoded.String())), err
}

// Flush does nothing, because a format with a footer cannot be resumed.
func (*tabularWriter) Flush() error { return nil }

func needsBase64(w RowWriter, b []byte) bool {
	_, checksText := w.(*csvWriter)
	return !w.Keeps(b) || (!checksText && !cells.IsText(b))
}
