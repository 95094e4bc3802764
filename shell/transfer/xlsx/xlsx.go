// Package xlsx reads and writes one sheet of an Excel workbook as rows of text.
//
// The excelize library writes workbooks. They are read with encoding/xml, because that library rounds numbers and times
// for display, hides the type of a cell, and takes an error in a sheet for the end of the sheet.
package xlsx

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

type sheet struct {
	*selection
	in          *partDecoder
	texts       sharedStrings
	formats     []*numberFormat // by style
	row, column int
	findings    transfer.Findings
}

// storedCell is a cell as the sheet stores it.
type storedCell struct {
	name, kind, style   string
	value, inline       string
	hasValue, hasInline bool
	hasFormula          bool
}

func (d *partDecoder) readStoredCell(start xml.StartElement) (storedCell, error) {
	c := storedCell{name: attribute(start, "r"), kind: attribute(start, "t"), style: attribute(start, "s")}
	_, err := d.readElement(func(child xml.StartElement) (err error) {
		switch child.Name.Local {
		case "f":
			c.hasFormula = true
		case "v":
			c.hasValue = true
			c.value, err = d.readElement(nil)
		case "is":
			c.hasInline = true
			c.inline, err = d.readRichText()
		}
		return err
	})
	return c, err
}

// Open opens the named sheet, or the first visible sheet if name is empty.
func Open(file *io.SectionReader, name string) (_ transfer.Sheet, err error) {
	s := &sheet{}
	if s.selection, err = selectSheet(file, name, &s.findings); err != nil {
		return nil, err
	}
	if s.formats, err = readFormats(s.styles); err != nil {
		return nil, err
	}
	if s.in, err = openPart(s.sheet, rowDepth); err != nil {
		return nil, err
	}
	if err := s.texts.open(s.sharedStrings); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *sheet) Name() (name string, isDefault bool) { return s.name, s.isDefault }

func (s *sheet) Warnings() []warn.Warning { return s.findings.List() }

func (s *sheet) Part() float64 {
	return float64(s.in.raw.InputOffset()) / float64(max(1, s.sheet.UncompressedSize64))
}

func (s *sheet) Close() error { return s.texts.Close() }

func (s *sheet) Next() (transfer.SheetRow, error) {
	for {
		start, err := s.in.nextElement()
		switch {
		case errors.Is(err, io.EOF): // the checksum of the strings is verified at their end
			return transfer.SheetRow{}, cmp.Or(s.texts.load(maxStrings), err)
		case err != nil:
			return transfer.SheetRow{}, err
		case start.Name.Local == "mergeCell" && spansRows(attribute(start, "ref")):
			s.findings.AddAt(fmt.Sprintf("cell %.20s", attribute(start, "ref")),
				warn.ContentChanged.New("only the first row of the merged cells has the value"))
		case start.Name.Local == "row" && s.in.depth == rowDepth:
			next, err := s.readRow(start)
			if err != nil {
				return next, fmt.Errorf("row %d: %w", s.row, err)
			}
			return next, nil
		}
	}
}

func attribute(e xml.StartElement, name string) (value string) {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			value = a.Value
		}
	}
	return value
}

// spansRows reports whether a range such as A1:C2 has more than one row.
func spansRows(cells string) bool {
	first, last, _ := strings.Cut(cells, ":")
	_, top, _ := excelize.SplitCellName(first) // an invalid name yields -1
	_, bottom, _ := excelize.SplitCellName(last)
	return bottom > top
}

func (s *sheet) readRow(start xml.StartElement) (next transfer.SheetRow, _ error) {
	number := s.row + 1
	if given := attribute(start, "r"); given != "" {
		number, _ = strconv.Atoi(given) // an invalid number yields 0, which is rejected below
	}
	if number <= s.row || number > excelize.TotalRows {
		return next, corrupt("the next row is out of order")
	}
	s.row, s.column = number, 0
	next.Number = int64(number)
	size := 0
	_, err := s.in.readElement(func(child xml.StartElement) error {
		if child.Name.Local != "c" {
			return nil
		}
		c, err := s.in.readStoredCell(child)
		if err != nil {
			return err
		}
		text, numeric, err := s.readCell(&c)
		size += len(text)
		if size > maxUnitBytes {
			return fmt.Errorf("it is larger than the limit of %d MiB", maxUnitBytes>>20)
		}
		if text != "" {
			gap := s.column - 1 - len(next.Cells)
			next.Cells = append(append(next.Cells, make([]string, gap)...), text)
			next.Numeric = append(append(next.Numeric, make([]bool, gap)...), numeric)
		}
		return err
	})
	return next, err
}

// readCell advances to the cell's column, and returns its text. numeric is true if that text is a JSON number, which
// is not the case if the cell's format makes it a date or a code such as 01067.
func (s *sheet) readCell(c *storedCell) (text string, numeric bool, err error) {
	column := s.column + 1
	if c.name != "" {
		column, _, err = excelize.CellNameToCoordinates(c.name)
	}
	if err != nil || column <= s.column || column > excelize.MaxColumns {
		return "", false, corrupt("a cell is out of order")
	}
	s.column = column
	format, err := s.formatOf(c)
	if err != nil {
		return "", false, err
	}
	value := strings.TrimSpace(c.value)
	if c.hasFormula && s.lacksResult(c, value) {
		s.note(warn.FormulaNotComputed.New(
			"a formula has no saved result; open the workbook in a spreadsheet, recalculate it and save it"))
	}
	switch {
	case c.hasInline && (c.kind == "inlineStr" || value == ""):
		return c.inline, false, nil
	case c.kind == "str" || c.kind == "inlineStr":
		return unescape(c.value), false, nil
	case value == "":
		return "", false, nil
	case c.kind == "s":
		shared, exists, err := s.texts.at(value)
		if !exists && err == nil {
			err = corrupt("the text of the " + s.cellName() + " is missing")
		}
		return shared, false, err
	case c.kind == "b":
		return cmp.Or(booleans[value], value), false, nil
	case c.kind == "d":
		return format.writeISOTime(value), false, nil
	case c.kind == "e":
		s.note(warn.ContentChanged.New("an error such as #N/A is read as an empty cell"))
		return "", false, nil
	case c.kind != "" && c.kind != "n":
		s.note(warn.UnsupportedType.Newf(
			"the type %.20q is not supported, so the content would be read as a number or as text", c.kind))
	}
	if !format.warning.IsZero() {
		s.note(format.warning)
		format.warning = warn.Warning{}
	}
	text = format.write(value, s.from1904)
	return text, strings.IndexAny(text, "-0123456789") == 0 && json.Valid([]byte(text)), nil
}

var booleans = map[string]string{"0": "FALSE", "1": "TRUE"}

// formatOf returns a cell's number format. An invalid style cannot be ignored, because it may mark a date.
func (s *sheet) formatOf(c *storedCell) (*numberFormat, error) {
	style, err := strconv.Atoi(cmp.Or(strings.TrimSpace(c.style), "0"))
	switch {
	case err != nil:
		return nil, corrupt(fmt.Sprintf("the %s has an invalid style %.20q", s.cellName(), c.style))
	case style < 0 || style >= len(s.formats):
		return &numberFormat{}, nil
	}
	return s.formats[style], nil
}

// lacksResult reports whether a cell with a formula and the given value has no saved result.
func (s *sheet) lacksResult(c *storedCell, value string) bool {
	if c.kind == "str" || c.kind == "inlineStr" { // the result may be empty text
		return !c.hasValue && !c.hasInline
	}
	return value == "" || (value == "0" && s.neverComputed)
}

// note adds a warning about the current cell.
func (s *sheet) note(w warn.Warning) { s.findings.AddAt(s.cellName(), w) }

func (s *sheet) cellName() string {
	name, _ := excelize.CoordinatesToCellName(s.column, s.row) // both have been validated
	return "cell " + name
}
