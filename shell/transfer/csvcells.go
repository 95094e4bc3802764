package transfer

import (
	"bufio"
	"encoding/csv"
	"io"

	"github.com/arionkv/arion/shell/cells"
)

// csvWriter is the RowWriter for CSV and TSV. It writes no header of its own.
type csvWriter struct {
	cells.Style
	out *csv.Writer
}

func newCSVWriter(f Format, w io.Writer) *csvWriter {
	// csv.NewWriter uses this bufio.Writer directly, so its Flush also flushes the buffer.
	c := &csvWriter{out: csv.NewWriter(bufio.NewWriterSize(w, writeBuffer))}
	if f == TSV {
		c.out.Comma = '\t'
	}
	return c
}

// SetCSVStyle chooses the style of a new writer's cells. It has no effect on formats other than CSV and TSV.
func SetCSVStyle(w Writer, style cells.Style) {
	var rows RowWriter
	switch w := w.(type) {
	case *tabularWriter:
		rows = w.RowWriter
	case *FieldWriter:
		rows = w.probe
	}
	if c, ok := rows.(*csvWriter); ok {
		c.Style = style
	}
}

func (w *csvWriter) Write(texts []string) error {
	row := make([]string, len(texts))
	for i, text := range texts {
		if text != NullCell {
			row[i] = w.Cell(text)
		}
	}
	return w.out.Write(row)
}

// End flushes the rows. CSV has no footer, so more rows may follow.
func (w *csvWriter) End() error {
	w.out.Flush()
	return w.out.Error()
}

func (*csvWriter) Close() error { return nil }
