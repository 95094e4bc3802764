// Package xlsx reads and writes one sheet of an Excel workbook as rows of text.
//
// The excelize library decodes the cells. It trusts its input, and treats an error in a sheet as the end of
// the sheet. It is therefore given only a copy of the workbook that contains just the required parts
// (parts.go, copy.go), each of which has been validated (check.go).
package xlsx

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// inMemory is the maximum size of a sheet or of the shared strings that the library keeps in memory. Larger
// parts go to temporary files.
const inMemory = 4 << 20

type sheet struct {
	findings
	dir  string // holds all temporary files
	book *excelize.File
	rows *excelize.Rows
	// raw reads the same rows without formatting, because formatting rounds to 15 digits. It is nil if no cell
	// needs raw values.
	raw      *excelize.Rows
	numbers  numberFormats
	number   int64
	from1904 bool // dates count from 1904, as on old Macs
}

// Open opens the named sheet, or the first visible sheet if name is empty.
func Open(file *io.SectionReader, name string) (_ transfer.Sheet, err error) {
	s := &sheet{numbers: numberFormats{}}
	if s.dir, err = os.MkdirTemp("", "arion-workbook-*"); err != nil {
		return nil, err
	}
	if err := s.open(file, name); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *sheet) open(file *io.SectionReader, name string) (err error) {
	defer recoverAsError(&err)
	path := filepath.Join(s.dir, "checked.xlsx")
	parts, err := selectSheet(file, name, &s.findings)
	if err != nil {
		return err
	}
	s.from1904 = parts.from1904
	if s.numeric, err = newNumericCells(s.dir); err != nil {
		return err
	}
	if err := parts.copyChecked(path, &s.findings); err != nil {
		return err
	}
	if err := s.numeric.rewind(); err != nil {
		return err
	}
	if s.book, err = excelize.OpenFile(path, excelize.Options{TmpDir: s.dir, UnzipXMLSizeLimit: inMemory}); err != nil {
		return corrupt(err)
	}
	if err := simplifyFormats(s.book, s.numbers); err != nil {
		return corrupt(err)
	}
	if s.rows, err = s.book.Rows(copiedSheet); err == nil && (s.longIntegers || len(s.numbers) > 0) {
		s.raw, err = s.book.Rows(copiedSheet)
	}
	return err
}

func (s *sheet) Name() (name string, isDefault bool) { return s.name, s.isDefault }

func (s *sheet) Next() (transfer.SheetRow, error) {
	cells, err := s.nextTexts()
	if err != nil {
		return transfer.SheetRow{}, err
	}
	next := transfer.SheetRow{Number: s.number, Cells: cells, Numeric: make([]bool, len(cells))}
	for i, text := range cells {
		numeric, err := s.numeric.has(int(s.number), i+1)
		if err != nil {
			return transfer.SheetRow{}, err
		}
		next.Numeric[i] = numeric && isPlainNumber(text)
	}
	return next, nil
}

// isPlainNumber reports whether text is a JSON number. It is false for a numeric cell that its format has
// turned into a date or into a code such as 01067.
func isPlainNumber(text string) bool {
	return strings.IndexAny(text, "-0123456789") == 0 && json.Valid([]byte(text))
}

func (s *sheet) nextTexts() (cells []string, err error) {
	defer recoverAsError(&err)
	if !s.rows.Next() {
		if err := s.rows.Error(); err != nil {
			return nil, corrupt(err)
		}
		return nil, io.EOF
	}
	s.number++
	if cells, err = s.rows.Columns(); err == nil && s.raw != nil && s.raw.Next() {
		var raw []string
		raw, err = s.raw.Columns(excelize.Options{RawCellValue: true})
		for i := range min(len(cells), len(raw)) {
			if cells[i] != raw[i] { // only numeric cells differ after formatting
				raw[i] = expandInteger(raw[i])
			}
			if f := s.numbers.of(cells[i]); f != nil {
				cells[i] = f.write(raw[i])
				s.warnOnce(f, i+1)
			} else if isLongInteger(raw[i]) {
				cells[i] = raw[i]
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("row %d: %w", s.number, corrupt(err))
	}
	for i, text := range cells {
		if s.errorTexts[text] {
			text = ""
		}
		cells[i] = writeTime(text, s.from1904)
	}
	return cells, nil
}

// warnOnce reports the warning of format f, if it has one, for the given column of the current row. It then
// clears the warning.
func (s *sheet) warnOnce(f *numberFormat, column int) {
	if !f.warning.IsZero() {
		cell, _ := excelize.CoordinatesToCellName(column, int(s.number)) // the cell's coordinates have been validated
		s.note(f.warning.At("cell " + cell))
		f.warning = warn.Warning{}
	}
}

func (s *sheet) Part() float64 { return float64(s.number) / float64(max(1, s.lastRow)) }

func (s *sheet) Close() (err error) {
	for _, rows := range []*excelize.Rows{s.rows, s.raw} {
		if rows != nil {
			err = errors.Join(err, rows.Close())
		}
	}
	if s.numeric != nil {
		err = errors.Join(err, s.numeric.file.Close())
	}
	if s.book != nil {
		err = errors.Join(err, s.book.Close())
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

// corrupt returns an error for a corrupt workbook. It does not wrap cause, which may be io.EOF and would be
// mistaken for the normal end of the sheet.
func corrupt(cause any) error {
	return fmt.Errorf("the workbook is corrupt: %.200s", fmt.Sprint(cause))
}

// recoverAsError converts a panic in the library to an error. It must be called with defer.
func recoverAsError(err *error) {
	if cause := recover(); cause != nil {
		*err = corrupt(cause)
	}
}
