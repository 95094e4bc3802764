package transfer

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/internal/textfile"
)

// This file warns of rows that are valid CSV but may not mean what they are read as. Each check
// takes the row that has just been split.

// warnOfSwallowedRows finds two stray quotes that have joined rows into one cell. Such a cell begins
// with the rest of one row, and ends with the start of another up to the same column.
func (r *csvRows) warnOfSwallowedRows(whole textfile.Piece) {
	delimiter := []byte{r.delimiter}
	for i, s := range r.spans {
		if !s.quoted || len(r.spans) == 1 {
			continue
		}
		cell := whole.Text[s.from:s.to]
		firstEnd := bytes.IndexAny(cell, "\r\n")
		if firstEnd < 0 {
			continue
		}
		first := i + 1 + bytes.Count(cell[:firstEnd], delimiter) // the cells of the first line, were it a row
		last := cell[bytes.LastIndexAny(cell, "\r\n"):]
		if len(r.header.cells) <= first && first <= max(len(r.spans), len(r.header.spans)) && bytes.Count(last, delimiter) == i {
			r.m.warnings.add(whole.Line, `a quoted cell spans lines that look like rows, and they are stored as that one cell; write a quote that begins a cell as """ and end the cell with "`)
			return
		}
	}
}

// warnOfSecondHeader finds a row that names the needed columns. Either another table begins there, or
// a line of a preamble was taken for the header. Outside the key's column, the name counts only in a row
// without numbers, because ID is also a state.
func (r *csvRows) warnOfSecondHeader(whole textfile.Piece) {
	if r.exportHeader || len(r.m.needed) == 0 {
		return
	}
	for _, w := range r.m.needed {
		found, inPlace, numbers := false, false, false
		for i, s := range r.spans {
			cell := bytes.TrimSpace(whole.Text[s.from:s.to])
			numbers = numbers || len(cell) > 0 && '0' <= cell[0] && cell[0] <= '9'
			if bytes.EqualFold(cell, []byte(w.name)) || bytes.EqualFold(cell, []byte(w.folded)) {
				found, inPlace = true, inPlace || i < len(r.header.cells) && r.header.cells[i].folded == w.folded
			}
		}
		if !inPlace && (!found || numbers) {
			return
		}
	}
	r.m.warnings.add(whole.Line, fmt.Sprintf("the row looks like a header, but is stored as data under the header in line %d; remove a preamble, or import each table on its own", r.header.line))
}

// warnOfEmptyRecord reports an empty row that could be an early export's record without keys and value.
// A spreadsheet writes the same for a row that was cleared, so it is skipped.
func (r *csvRows) warnOfEmptyRecord(whole textfile.Piece) {
	if r.m.keylessAllowed && string(whole.Text) == ",,," && whole.End == "\n" {
		r.m.warnings.skip(whole.Line, "skipped, because it is empty; if it is the record with empty keys and an empty value, write hex: in its first cell")
	}
}

// warnOfKeptEscapes finds backslashes in a file that begins like an export, and is imported as documents.
func (r *csvRows) warnOfKeptEscapes(whole textfile.Piece) {
	names := r.header.cells
	exported := len(names) > 2 && names[0].name == recordHeader[0] && names[1].name == recordHeader[1]
	if exported && r.m.Document && r.escapes == literal && !r.m.Literal && !r.backslashes &&
		bytes.IndexByte(whole.Text, '\\') >= 0 {
		r.m.warnings.add(whole.Line, "a backslash is stored as it stands; if export wrote it, --escapes decodes it")
	}
}
