package transfer

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// base64Column is the name of the last column of an exported workbook or Parquet file. These formats have the
// same columns as CSV but no escapes, so that other programs see the text unchanged. Binary values are
// written in base64, and this column lists the affected cells of each row. Unlike file metadata, the column
// survives when another program edits the file.

const base64Column = "base64_columns"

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
)

// IsNumber reports whether t is a numeric type.
func (t ColumnType) IsNumber() bool { return t == IntegerColumn || t == FloatColumn }

// NullCell represents a missing value. It cannot be confused with real text, because text with control
// characters is written in base64.
const NullCell = "\x00"

// RowWriter writes a workbook or a Parquet file. Close releases its resources, but does not close the output.
type RowWriter interface {
	io.Closer
	// Keeps reports whether text can be written and read back unchanged.
	Keeps(text []byte) bool
	// Write adds a row. It must have one cell per column.
	Write(cells []string) error
	// End completes the file.
	End() error
}

type tabularWriter struct {
	RowWriter
	header []string
}

func newRowWriter(f Format, out io.Writer, columns []Column) (RowWriter, error) {
	create := libraries.NewWorkbook
	if f == Parquet {
		create = libraries.NewParquet
	}
	if create == nil {
		return nil, fmt.Errorf("this program cannot write the format %s", f)
	}
	return create(out, columns)
}

func newTabularWriter(f Format, out io.Writer, header []string) (Writer, error) {
	var columns []Column
	for _, name := range header {
		c := Column{Name: name}
		if name == "expires" {
			c.Type, c.Optional = TimeColumn, true
		}
		columns = append(columns, c)
	}
	rows, err := newRowWriter(f, out, append(columns, Column{Name: base64Column}))
	if err != nil {
		return nil, err
	}
	return &tabularWriter{rows, header}, nil
}

func (w *tabularWriter) Write(r Record) error {
	cells, err := r.cells()
	if err != nil {
		return err
	}
	var texts, encoded []string
	for i, b := range cells {
		if needsBase64(w.RowWriter, b) || i == 0 && r.isKeyless() {
			b = base64.StdEncoding.AppendEncode(nil, b)
			encoded = append(encoded, w.header[i])
		}
		texts = append(texts, string(b))
	}
	if err := w.RowWriter.Write(append(texts, strings.Join(encoded, " "))); err != nil {
		return fmt.Errorf("a record with the key %.60q: %w", r.HashKey, err)
	}
	return nil
}

func (w *tabularWriter) Flush() error { return nil }

func needsBase64(w RowWriter, b []byte) bool { return !isText(b) || !w.Keeps(b) }

func isText(b []byte) bool {
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' })
}
