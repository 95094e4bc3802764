package transfer

import (
	"bufio"
	"io"

	"github.com/arionkv/arion/shell/cells"
)

// csvWriter is the RowWriter for CSV and TSV. It writes no header of its own.
type csvWriter struct {
	cells.Style
	comma byte
	out   *bufio.Writer
	line  []byte
}

func newCSVWriter(f Format, w io.Writer) *csvWriter {
	c := &csvWriter{comma: ',', out: bufio.NewWriterSize(w, writeBuffer)}
	if f == TSV {
		c.comma = '\t'
	}
	return c
}

// SetCSVStyle chooses the style of a new writer's cells. It has no effect on formats other than CSV and TSV.
func SetCSVStyle(w Writer, style cells.Style) {
	var rows RowWriter
	switch w := w.(type) {
	case *csvRecordWriter:
		rows = w.RowWriter
	case *FieldWriter:
		rows = w.probe
	}
	if c, ok := rows.(*csvWriter); ok {
		c.Style = style
	}
}

func (w *csvWriter) Write(row [][]byte) error {
	w.line = w.appendRow(w.line[:0], row)
	_, err := w.out.Write(w.line)
	return err
}

func (w *csvWriter) appendRow(dst []byte, row [][]byte) []byte {
	for i, text := range row {
		if i > 0 {
			dst = append(dst, w.comma)
		}
		if len(text) > 0 && string(text) != NullCell {
			dst = w.AppendCell(dst, text, w.comma)
		}
	}
	return append(dst, '\n')
}

// End flushes the rows. CSV has no footer, so more rows may follow.
func (w *csvWriter) End() error { return w.out.Flush() }

func (*csvWriter) Close() error { return nil }

// csvRecordWriter is the PageWriter for whole records in CSV and TSV.
type csvRecordWriter struct {
	*tabularWriter
	csv *csvWriter
}

func (w *csvRecordWriter) Encode(dst []byte, records []Record) (_ []byte, err error) {
	var row [][]byte
	for i := 0; i < len(records) && err == nil; i++ {
		row, err = w.rowOf(row, records[i])
		dst = w.csv.appendRow(dst, row)
	}
	return dst, err
}

func (w *csvRecordWriter) WriteEncoded(page []byte) error {
	_, err := w.csv.out.Write(page)
	return err
}

func (w *csvRecordWriter) Flush() error { return w.End() }
