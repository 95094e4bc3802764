package xlsx

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/xuri/excelize/v2"

	"github.com/arionkv/arion/shell/transfer"
)

const (
	// textFormat is the ID of the built-in format @, which keeps a cell as text when it is edited.
	textFormat   = 49
	columnWidth  = 24
	adviceOnSize = "export to .parquet, .csv or .jsonl instead"
)

// writer writes a workbook. The library buffers the rows in a temporary file, and End compresses them into
// the output.
type writer struct {
	book    *excelize.File
	stream  *excelize.StreamWriter
	style   int
	rows    int
	columns []transfer.Column
}

// Create returns a writer for a new workbook with one sheet.
func Create(out io.Writer, columns []transfer.Column) (transfer.RowWriter, error) {
	w := &writer{book: excelize.NewFile(), columns: columns}
	// write directly to out, because the library would build the archive in memory
	w.book.SetZipWriter(func(io.Writer) excelize.ZipWriter {
		z := zip.NewWriter(out)
		z.RegisterCompressor(zip.Deflate, newPacker)
		return z
	})
	if err := w.begin(columns); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

func (w *writer) begin(columns []transfer.Column) (err error) {
	if w.style, err = w.book.NewStyle(&excelize.Style{NumFmt: textFormat}); err != nil {
		return err
	}
	name := w.book.GetSheetName(0)
	// Clear the dimension. A new sheet declares that it ends at A1, and some readers would stop there.
	if err := w.book.SetSheetDimension(name, ""); err != nil {
		return err
	}
	if w.stream, err = w.book.NewStreamWriter(name); err != nil {
		return err
	}
	if err := w.stream.SetColWidth(1, len(columns), columnWidth); err != nil {
		return err
	}
	var header []string
	for _, c := range columns {
		header = append(header, c.Name)
	}
	return w.Write(transfer.CellsOf(header...))
}

func (*writer) Keeps(text []byte) bool {
	blank := len(text) > 0 && len(bytes.TrimSpace(text)) == 0 // would be read back as an empty cell
	// Programs disagree on how to write text that looks like an escape.
	return !blank && !escapeRun.Match(text) && !bytes.ContainsAny(text, "\ufffe\uffff")
}

func (w *writer) Write(texts [][]byte) error {
	if w.rows == excelize.TotalRows {
		return fmt.Errorf("a sheet holds only %d records; %s", excelize.TotalRows-1, adviceOnSize)
	}
	cells := make([]any, len(texts))
	for i := range texts {
		text := string(texts[i])
		if isTooLong(text) { // the library would truncate it
			return fmt.Errorf("a cell of a workbook holds only %d characters; %s", excelize.TotalCellChars, adviceOnSize)
		}
		if text != "" && text != transfer.NullCell {
			cells[i] = w.cellOf(w.columns[i].Type, text)
		}
	}
	w.rows++
	return w.stream.SetRow(fmt.Sprint("A", w.rows), cells)
}

const (
	// exactDigits is the number of significant digits that a spreadsheet keeps.
	exactDigits = 15
	// largestExact is the exclusive upper bound of the integers that a spreadsheet displays with all their
	// digits.
	largestExact = 1e15
)

// isRoundedInteger reports whether a JSON number is an integer with more significant digits than a
// spreadsheet keeps.
func isRoundedInteger(number string) bool {
	return !strings.ContainsAny(number, ".eE") && len(strings.Trim(number, "-0")) > exactDigits
}

func (w *writer) cellOf(kind transfer.ColumnType, text string) any {
	switch {
	case w.rows == 0: // the header
	case kind == transfer.BoolColumn:
		return text == "true"
	case kind.IsNumber() && !isRoundedInteger(text):
		f, err := strconv.ParseFloat(text, 64)
		if err == nil && (kind == transfer.FloatColumn || math.Abs(f) < largestExact) {
			return f
		}
	}
	return excelize.Cell{StyleID: w.style, Value: text}
}

func isTooLong(text string) bool {
	units := 0
	for _, r := range text {
		units += utf16.RuneLen(r)
	}
	return units > excelize.TotalCellChars
}

func (w *writer) End() error {
	if err := w.stream.Flush(); err != nil {
		return err
	}
	return w.book.Write(io.Discard) // see Create
}

func (w *writer) Close() error { return w.book.Close() }

// packer compresses a part, keeping the compression ratio within maxRatio. The reader would reject a higher
// ratio as a ZIP bomb.
type packer struct {
	*flate.Writer
	packed   countingWriter
	unpacked int64
}

func newPacker(out io.Writer) (_ io.WriteCloser, err error) {
	p := &packer{packed: countingWriter{out: out}}
	p.Writer, err = flate.NewWriter(&p.packed, flate.BestSpeed)
	return p, err
}

func (p *packer) Write(b []byte) (int, error) {
	p.unpacked += int64(len(b))
	if p.unpacked >= maxPart {
		return 0, fmt.Errorf("the sheet is larger than the limit of %d GiB; %s", maxPart>>30, adviceOnSize)
	}
	n, err := p.Writer.Write(b)
	for err == nil && p.unpacked/maxRatio > p.packed.count {
		err = p.Flush() // each flush adds at least an empty block, which lowers the ratio
	}
	return n, err
}

type countingWriter struct {
	out   io.Writer
	count int64
}

func (w *countingWriter) Write(b []byte) (int, error) {
	w.count += int64(len(b))
	return w.out.Write(b)
}
