package transfer

import (
	"errors"
	"io"
	"slices"
	"strings"
)

// sheetRows reads the rows below the header of a sheet.
type sheetRows struct {
	sheet  Sheet
	m      *mapper
	header *header // nil if the sheet is empty
	// ahead buffers the rows that have been read but not yet returned. err is the error that stopped reading
	// ahead.
	ahead []SheetRow
	err   error
	cells []cell
	row   row
}

func newSheetRows(sheet Sheet, m *mapper) (*sheetRows, error) {
	r := &sheetRows{sheet: sheet, m: m}
	for r.peek(0) {
		skipped, err := m.skipsLine(r.ahead[0].Number)
		if err != nil {
			return nil, err
		}
		if !skipped {
			return r, r.readHeader()
		}
		r.take()
	}
	if !errors.Is(r.err, io.EOF) {
		return nil, r.err
	}
	return r, m.endWithoutHeader()
}

// readHeader consumes the rows up to and including the header. The sheet must not be empty.
func (r *sheetRows) readHeader() error {
	var h head
	widest := 0
	for i, size := 0, 0; i < headRows && size <= maxHeader && r.peek(i); i++ {
		next := headRow{line: r.ahead[i].Number, afterGap: i > 0 && r.ahead[i].Number > h[i-1].line+1}
		for _, text := range r.ahead[i].Cells {
			next.cells = append(next.cells, trimName(text))
			size += len(text) + 1
		}
		h, widest = append(h, next), max(widest, len(next.cells))
	}
	for i := range h { // as if the sheet were saved as CSV
		h[i].width = widest
	}
	header, consumed := r.m.settleHeader(h)
	if consumed > 0 {
		header.adoptExport(r.m, r.ahead[consumed-1].Cells)
	}
	r.header, r.ahead = header, r.ahead[consumed:]
	return header.check(r.m)
}

// peek reads ahead until r.ahead[i] exists, and reports whether it does. It drops empty rows and trailing
// blank cells.
func (r *sheetRows) peek(i int) bool {
	for len(r.ahead) <= i && r.err == nil {
		var next SheetRow
		next, r.err = r.sheet.Next()
		hasText := slices.ContainsFunc(next.Cells, func(text string) bool { return text != "" })
		for len(next.Cells) > 0 && strings.TrimSpace(next.Cells[len(next.Cells)-1]) == "" {
			next.Cells = next.Cells[:len(next.Cells)-1]
		}
		if r.err == nil && len(next.Cells) > 0 {
			r.ahead = append(r.ahead, next)
		} else if r.err == nil && hasText {
			r.m.warnings.skip(next.Number, remark("skipped, because it has only white space"))
		}
	}
	return i < len(r.ahead)
}

// take removes and returns the first row that peek has buffered.
func (r *sheetRows) take() SheetRow {
	next := r.ahead[0]
	r.ahead = slices.Delete(r.ahead, 0, 1)
	return next
}

func (r *sheetRows) next() (*row, error) {
	isName := func(text, name string) bool { return trimName(text) == name }
	for r.peek(0) {
		next := r.take()
		if !slices.EqualFunc(next.Cells, r.header.cells, isName) {
			return &r.row, r.fill(next)
		}
		r.m.warnings.skip(next.Number, repeatedHeader)
	}
	return nil, r.err
}

func (r *sheetRows) fill(next SheetRow) error {
	r.row = row{line: next.Number, text: []byte(strings.Join(next.Cells, "\t")), cells: r.row.cells[:0]}
	r.header.widen(r.m, len(next.Cells))
	r.cells = r.cells[:0]
	for i := range max(len(next.Cells), len(r.header.cells)) {
		var c cell
		if i < len(next.Cells) {
			c = cell{text: []byte(next.Cells[i]), number: next.Numeric[i]}
		}
		if r.m.isNullText(c.text) {
			c = cell{null: true}
		}
		r.cells = append(r.cells, c)
	}
	return r.header.fill(r.m, &r.row, r.cells)
}
