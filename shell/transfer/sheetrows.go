package transfer

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/warn"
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
	row   row
}

func newSheetRows(sheet Sheet, m *mapper) (r *sheetRows, err error) {
	r = &sheetRows{sheet: sheet, m: m}
	if r.header, err = r.findHeader(); r.header == nil || err != nil {
		return r, err
	}
	if err := r.header.checkColumns(m); err != nil || !m.doubtsHeader(r.header) {
		return r, err
	}
	if !r.peek(0) {
		return r, nil
	}
	return r, m.checkHeaderAgainst(r.header, r.ahead[0].Cells)
}

// guessHeader guesses the header from an outline of the first rows, and consumes the rows up to and including
// it. The sheet must not be empty.
func (r *sheetRows) guessHeader() (*header, error) {
	var o outline
	for i, size := 0, 0; i < outlineRows && size <= maxHeader && r.peek(i); i++ {
		next := r.ahead[i]
		short := outlineRow{line: next.Number, width: maxColumns, afterGap: i > 0 && next.Number > o[i-1].line+1}
		for _, text := range next.Cells {
			short.cells = append(short.cells, shortCell(text))
			size += len(text) + 1
		}
		o = append(o, short)
	}
	o = o.withoutMargin()
	at, skipped := o.settle(r.m), o.skipWarning(r.m)
	for r.ahead[0].Number < at {
		r.m.warnings.skip(r.take().Number, skipped)
	}
	h := r.headerOf(r.take())
	h.maybeSingle = true
	if err := h.lacks(r.m); err != nil {
		return nil, fmt.Errorf("%w; use --sheet to read another sheet", err)
	}
	return h, nil
}

func (r *sheetRows) headerOf(names SheetRow) *header {
	h := headerOf(names.Cells, names.Number, r.m)
	h.widen(r.m, r.m.lastNamedPlace())
	return h
}

// findHeader reads up to the first row that contains the columns which the mapping requires.
func (r *sheetRows) findHeader() (*header, error) {
	for r.peek(0) {
		above, err := r.m.skipsToHeaderLine(r.ahead[0].Number)
		if err != nil {
			return nil, err
		}
		if !above {
			break
		}
		r.take()
	}
	if r.m.guessesHeader() && r.peek(0) {
		return r.guessHeader()
	}
	search := headerSearch{m: r.m}
	for search.continues() && r.peek(0) {
		h := r.headerOf(r.ahead[0])
		if len(r.m.ColumnNames) > 0 {
			given := headerOf(r.m.ColumnNames, h.line, r.m)
			if r.m.isReplacedHeader(h, given) {
				r.take()
			}
			return given, nil
		}
		r.take()
		if search.accepts(h) {
			return h, nil
		}
	}
	if r.err != nil && !errors.Is(r.err, io.EOF) {
		return nil, r.err
	}
	if search.closest == nil {
		return nil, r.m.endWithoutHeader()
	}
	return nil, fmt.Errorf("%w; use --sheet to read another sheet", search.closest.lacks(r.m))
}

// peek reads ahead until r.ahead[i] exists, and reports whether it does. It drops empty rows and trailing
// blank cells.
func (r *sheetRows) peek(i int) bool {
	for len(r.ahead) <= i && r.err == nil {
		var next SheetRow
		next, r.err = r.sheet.Next()
		for len(next.Cells) > 0 && strings.TrimSpace(next.Cells[len(next.Cells)-1]) == "" {
			next.Cells = next.Cells[:len(next.Cells)-1]
		}
		if r.err == nil && len(next.Cells) > 0 {
			r.ahead = append(r.ahead, next)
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

func (r *sheetRows) atEnd() error {
	// an export of an empty table consists of just its header, and is accepted
	if r.header != nil && r.header.cellNamed(base64Column) == nil {
		return ErrNoRows
	}
	return nil
}

func (r *sheetRows) next() (*row, error) {
	isName := func(text string, c cell) bool { return trimName(text) == c.name }
	for r.peek(0) {
		next := r.take()
		if !slices.EqualFunc(next.Cells, r.header.cells, isName) {
			return r.fill(next), nil
		}
		r.m.warnings.skip(next.Number, warn.RepeatedHeader.With())
	}
	return nil, r.err
}

// fill builds a row from a sheet row, pairing each cell with its column.
func (r *sheetRows) fill(next SheetRow) *row {
	r.row = row{line: next.Number, text: []byte(strings.Join(next.Cells, "\t")), cells: r.row.cells[:0]}
	r.header.widen(r.m, len(next.Cells))
	for i, c := range r.header.columns[:max(len(next.Cells), len(r.header.cells))] {
		text, number := "", false
		if i < len(next.Cells) {
			text, number = next.Cells[i], next.Numeric[i]
		}
		switch {
		case !r.m.admits(c, strings.TrimSpace(text) == ""):
		case r.m.isNullText([]byte(text)):
			r.row.cells = append(r.row.cells, cell{column: c, null: true})
		default:
			r.row.cells = append(r.row.cells, cell{column: c, text: []byte(text), number: number})
		}
	}
	return &r.row
}
