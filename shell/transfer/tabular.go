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
	// Write adds a row. It must have one cell per column.
	Write(cells []string) error
	// End completes the file.
	End() error
}

// tabularWriter writes whole records as rows.
type tabularWriter struct {
	RowWriter
	header []string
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

func newTabularWriter(f Format, out io.Writer, names []string, resume bool) (Writer, error) {
	header := append(slices.Clone(names), cells.Base64Column)
	var columns []Column
	for _, name := range header {
		c := Column{Name: name}
		if name == "expires" {
			c.Type, c.Optional = TimeColumn, true
		}
		columns = append(columns, c)
	}
	rows, err := newRowWriter(f, out, columns)
	if err == nil && !f.HasFooter() && !resume {
		err = rows.Write(header)
	}
	if err != nil {
		return nil, err
	}
	return &tabularWriter{rows, header}, nil
}

func (w *tabularWriter) Write(r Record) error {
	values, err := r.cells()
	if err != nil {
		return err
	}
	texts := make([]string, 0, len(w.header))
	var encoded cells.Base64List
	for i, b := range values {
		if needsBase64(w.RowWriter, b) || (i == 0 && r.isKeyless()) {
			texts = append(texts, encoded.Encode(w.header[i], b))
		} else {
			texts = append(texts, string(b))
		}
	}
	if err := w.RowWriter.Write(append(texts, encoded.String())); err != nil {
		return fmt.Errorf("a record with the key %.60q: %w", r.HashKey, err)
	}
	return nil
}

// Flush does nothing for a format with a footer, which cannot be resumed.
func (w *tabularWriter) Flush() error {
	if c, ok := w.RowWriter.(*csvWriter); ok {
		return c.End()
	}
	return nil
}

func needsBase64(w RowWriter, b []byte) bool { return !cells.IsText(b) || !w.Keeps(b) }
