package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// csvRows reads the rows below the header of a CSV file.
type csvRows struct {
	splitter
	in      *textfile.Reader
	m       *mapper
	header  *header // nil if the file is empty
	escapes escapeMode
	// exportHeader is true if the header has exactly the columns that export writes for the table's data model.
	exportHeader bool
	// width is the number of cells in the first data row. It exceeds the header's width if the rows end with a
	// delimiter and the header does not.
	width int
	row   row
}

func newCSVRows(in *textfile.Reader, m *mapper) (*csvRows, error) {
	h, err := findHeader(in, m)
	r := &csvRows{in: in, m: m, header: h}
	if h != nil && err == nil {
		r.splitter, r.escapes = h.rowSplitter(m), escapeModeOf(&m.Options)
		if m.format.hasBackslashes() {
			r.escapes = literal // fill decodes the cells
		}
		h.warnIfShort(m)
		m.semicolons = h.delimiter == ';'
		r.exportHeader = r.hasExportHeader()
		m.keylessAllowed = r.exportHeader && !m.named() && m.Model == setting.ModelRecords && len(m.ColumnNames) == 0
		err = r.checkFirstRow()
	}
	return r, err
}

// ErrNoRows is returned for a file that has a header with the requested columns, but no data rows.
var ErrNoRows = errors.New("the file has a header but no rows")

// atEnd returns ErrNoRows for a file that contains only a header. A file with export's column names is
// accepted, because it is the export of an empty table.
func (r *csvRows) atEnd() error {
	if r.header != nil && r.m.named() {
		return ErrNoRows
	}
	return nil
}

func (r *csvRows) next() (*row, error) {
	for r.header != nil {
		whole, err := r.nextRow()
		if err != nil {
			return nil, err
		}
		if r.escapes == undecided && r.hasEscapes(whole.Text) {
			r.escapes = r.decideEscapes(whole)
			continue
		}
		if err := checkEncoding(r.in, whole.Text); err != nil {
			return nil, malformed(whole.Line, whole.Text, err)
		}
		if r.passedTab {
			r.m.spreadSince(countsRivalHeaders)
		}
		r.warnOfSwallowedRows(whole)
		r.warnOfSecondHeader(whole)
		r.warnOfKeptEscapes(whole)
		r.warnOfPostgresText(whole)
		return r.fill(whole), nil
	}
	return nil, io.EOF
}

// nextRow reads and splits the next data row, skipping empty rows and repeated headers.
func (r *csvRows) nextRow() (textfile.Piece, error) {
	for {
		line, err := r.in.Line(maxLine)
		if err != nil {
			return line, err
		}
		whole, fault, err := r.splitRow(r.in, line)
		switch {
		case err != nil:
			return whole, err
		case r.backslashes && string(whole.Text) == postgresEnd:
			continue
		case fault == nil && (r.filled(whole.Text) == 0 || len(r.spans) == 1 && isFiller(whole.Text)):
			r.warnOfEmptyRecord(whole)
			continue
		case fault == nil && bytes.Equal(bytes.TrimPrefix(whole.Text, []byte("\ufeff")), r.header.text):
			r.m.warnings.skip(whole.Line, warn.RepeatedHeader.With())
			continue
		case fault == nil:
			fault = r.checkWidth(whole)
		}
		if fault == nil {
			return whole, nil
		}
		if len(whole.Text) > len(line.Text) && !errors.Is(fault, errRowSize) && !r.backslashes {
			fault = errOpenQuote
		}
		// the lines were joined by escapes, which unlike a stray quote are deliberate, so reject them all
		if r.backslashes {
			return whole, malformed(whole.Line, whole.Text, plainEscapeFault(fault))
		}
		first := unreadExtraLines(r.in, whole, len(line.Text), line.End)
		return first, malformed(first.Line, first.Text, fault)
	}
}

// isFiller reports whether line is a Markdown code fence or the DOS end-of-file marker.
func isFiller(line []byte) bool { return textfile.IsFence(line) || string(line) == "\x1a" }

// checkWidth returns an error if the row's cells do not line up with the header, for example because an
// unquoted cell contains the delimiter.
func (r *csvRows) checkWidth(whole textfile.Piece) error {
	named, n := len(r.header.cells), len(r.spans)
	if n < named && r.m.ShortRows {
		r.pad(whole)
		return nil
	}
	if r.width == 0 {
		r.width = n
	}
	switch {
	case len(r.m.ColumnNames) > 0 && (n < named || r.filled(whole.Text) > named):
		return fmt.Errorf("it has %s, and --column_names has %s%s",
			plural.Count(n, "cell"), plural.Count(named, "name"), adviceOnWidth(n, named))
	case n < named || r.filled(whole.Text) > len(r.header.columns) || (n > r.header.width() && n != r.width):
		return fmt.Errorf("it has %s, the header has %d%s", plural.Count(n, "cell"), named, adviceOnWidth(n, named))
	case n > r.header.width():
		r.m.warnings.add(whole.Line, warn.ExtraEmptyCells.With())
	}
	return nil
}

// adviceOnWidth returns the advice to append to the error for a row with the wrong number of cells, or "" if
// there is none.
func adviceOnWidth(cells, columns int) string {
	if cells >= columns {
		return ""
	}
	return "; --allow_short_rows reads missing last cells as empty"
}

// pad appends empty cells to a short row. It warns if the row is probably short for another reason, such as a
// truncated file.
func (r *csvRows) pad(whole textfile.Piece) {
	switch {
	case bytes.ContainsAny(whole.Text, "\r\n") && !r.backslashes:
		r.m.warnings.add(whole.Line, warn.ShortRowMultiline.With())
	case len(r.spans) == 1:
		r.m.warnings.add(whole.Line, warn.ShortRowSingleCell.With())
	case whole.End == "":
		r.m.warnings.add(whole.Line, warn.TruncatedFile.With())
	}
	r.width = cmp.Or(r.width, len(r.header.cells))
	for len(r.spans) < len(r.header.cells) {
		r.spans = append(r.spans, span{from: len(whole.Text), to: len(whole.Text)})
	}
}

// fill builds a row from the split text, pairing each cell with its column.
func (r *csvRows) fill(whole textfile.Piece) *row {
	r.row = row{line: whole.Line, text: whole.Text, cells: r.row.cells[:0], escaped: r.escapes >= probablyEscaped}
	for i, c := range r.header.columns[:min(len(r.header.columns), len(r.spans))] {
		if r.m.admits(c, c.unnamed && r.isBlank(whole.Text, i)) {
			r.row.cells = append(r.row.cells, r.cellOf(c, whole.Text, i))
		}
	}
	if w := escapeWarnings[r.escapes]; !w.IsZero() && r.hasEscapes(whole.Text) {
		r.m.warnings.add(whole.Line, w)
	}
	return &r.row
}
