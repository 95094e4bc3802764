package transfer

import (
	"bytes"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/warn"
)

// This file warns about rows that are valid CSV but are probably not parsed as their author intended. Each
// check examines the row that has just been split.

// warnOfSwallowedRows warns if two stray quotes appear to have merged several rows into one cell. Such a cell
// starts with the remainder of one row, and ends with the beginning of a later row up to the same column.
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
		first := i + 1 + bytes.Count(cell[:firstEnd], delimiter) // number of cells that the first line would have as a row
		last := cell[bytes.LastIndexAny(cell, "\r\n"):]
		if len(r.header.cells) <= first && first <= max(len(r.spans), len(r.header.spans)) && bytes.Count(last, delimiter) == i {
			r.m.warnings.add(whole.Line, warn.RowsInCell.With())
			return
		}
	}
}

// warnOfSecondHeader warns about a data row that contains the names of the required columns. Such a row suggests
// that a second table starts there, or that an earlier line was mistaken for the header.
//
// A column name can also occur as data: for example, "ID" is the code of a US state. If a name appears in a
// different column than in the header, it therefore causes a warning only if the row contains no numbers.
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
	r.m.warnings.add(whole.Line, warn.SecondHeader.With(r.header.line))
}

// warnOfEmptyRecord warns that an empty row was skipped although it may represent a record. Early releases
// exported a record with empty keys and an empty value as an empty row. The row is not imported, because a
// spreadsheet writes the same text for a row whose cells were cleared.
func (r *csvRows) warnOfEmptyRecord(whole textfile.Piece) {
	if r.m.keylessAllowed && string(whole.Text) == ",,," && whole.End == "\n" {
		r.m.warnings.skip(whole.Line, warn.EmptyRow.With())
	}
}

// warnOfKeptEscapes warns that a row's backslashes are stored literally rather than decoded as escapes. It warns
// only if the file has the header that the export command writes, and the rows are being imported as documents.
func (r *csvRows) warnOfKeptEscapes(whole textfile.Piece) {
	names := r.header.cells
	exported := len(names) > 2 && names[0].name == recordHeader[0] && names[1].name == recordHeader[1]
	if exported && r.m.Document && r.escapes == literal && !r.m.Literal && !r.backslashes &&
		bytes.IndexByte(whole.Text, '\\') >= 0 {
		r.m.warnings.add(whole.Line, warn.ExportEscapesKept.With())
	}
}
