package xlsx

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/arionkv/arion/shell/warn"
)

// Limits on the XML in each file of the workbook's ZIP archive. In these names, a "unit" is the XML that the
// excelize library holds in memory at once: a row, a shared string, or the whole of a small file.
const (
	maxUnitBytes    = 8 << 20
	maxUnitElements = 200_000
	maxDepth        = 32
	// maxStrings is the maximum number of shared strings. The library uses 40 bytes of memory for each.
	maxStrings = 2_000_000
)

// findings holds the results of validating a sheet.
type findings struct {
	warnings     []warn.Warning
	longIntegers bool
	lastRow      int
	needsRewrite bool // see copy.go
	numeric      *numericCells
	name         string
	isDefault    bool // this is the first visible sheet
	// neverComputed is true if the workbook asks to be computed when it is opened. A library that cannot evaluate
	// formulas does that, and may save 0 in place of each result.
	neverComputed bool
	// errorTexts holds the values of the error cells, such as #N/A.
	errorTexts map[string]bool
}

func (f *findings) note(w warn.Warning) { f.warnings = append(f.warnings, w) }

func (f *findings) Warnings() []warn.Warning { return f.warnings[:len(f.warnings):len(f.warnings)] }

// isLongInteger reports whether text is an integer with more than the 15 digits that a spreadsheet displays.
func isLongInteger(text string) bool {
	digits := strings.TrimPrefix(text, "-")
	return len(digits) > 15 && strings.Trim(digits, "0123456789") == ""
}

// walkPart reads an XML file in the workbook's ZIP archive, and calls the visit function with each token and the
// depth of the innermost open element. It does nothing if the file is nil. It returns an error if the XML is
// malformed or exceeds a limit. The size limits apply separately to each element whose depth is unitDepth.
func walkPart(part *zip.File, unitDepth int, visit func(token xml.Token, depth int) error) error {
	if part == nil {
		return nil
	}
	if size := part.UncompressedSize64; size > maxPart || size > maxUnitBytes && size/maxRatio > part.CompressedSize64 {
		return fmt.Errorf("%s unpacks from %d to %d bytes; the limits are %d GiB and a ratio of %d", part.Name, part.CompressedSize64, size, maxPart>>30, maxRatio)
	}
	r, err := part.Open()
	if err != nil {
		return corrupt(err)
	}
	defer r.Close()
	unit := &io.LimitedReader{R: r, N: maxUnitBytes}
	d := xml.NewDecoder(unit)
	for depth, elements := 0, 0; ; {
		token, err := d.Token()
		switch {
		case unit.N == 0 || elements > maxUnitElements:
			return fmt.Errorf("an element of %s is larger than the limit of %d MiB and %d elements", part.Name, maxUnitBytes>>20, maxUnitElements)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return corrupt(fmt.Sprint(part.Name, ": ", err))
		}
		if _, starts := token.(xml.StartElement); starts {
			if depth, elements = depth+1, elements+1; depth > maxDepth {
				return fmt.Errorf("%s is nested deeper than the limit of %d levels", part.Name, maxDepth)
			}
		}
		if err := visit(token, depth); err != nil {
			return err
		}
		if _, ends := token.(xml.EndElement); ends {
			if depth--; depth < unitDepth {
				unit.N, elements = maxUnitBytes, 0
			}
		}
	}
}

func checkSmallPart(part *zip.File) error {
	return walkPart(part, 0, func(xml.Token, int) error { return nil })
}

// stringLengths validates the shared strings and returns the length of each.
func stringLengths(part *zip.File, found *findings) (lengths []int32, err error) {
	const stringDepth = 2 // sst, si
	err = walkPart(part, stringDepth, func(token xml.Token, depth int) error {
		switch t := token.(type) {
		case xml.StartElement:
			if t.Name.Local != "si" {
				break
			}
			if depth != stringDepth {
				return corrupt("a shared string is nested in another shared string")
			}
			if lengths = append(lengths, 0); len(lengths) > maxStrings {
				return fmt.Errorf("the workbook exceeds the limit of %d distinct strings; save the sheet as CSV", maxStrings)
			}
		case xml.CharData:
			found.needsRewrite = found.needsRewrite || escapedPair.Match(t)
			if depth > stringDepth && len(lengths) > 0 {
				lengths[len(lengths)-1] += int32(len(t))
			}
		}
		return nil
	})
	return lengths, err
}

// sheetCheck holds the state for validating the rows and cells of a sheet.
type sheetCheck struct {
	*findings
	lengths     []int32 // length of each shared string
	row, column int
	rowBytes    int // total length of the shared strings that the current row uses

	// State of the current cell.
	kind              string
	value             []byte
	inValue, computed bool
	hasValue          bool // the cell has a value element, even an empty one

	errorCells, uncomputed, merged, unknown tally
	unknownKind                             string // type of the first cell with an unknown type
}

// tally counts the cells of one kind, and records the name of the first.
type tally struct {
	count int
	first string
}

func (t *tally) add(cell string) {
	if t.count++; t.count == 1 {
		t.first = cell
	}
}

func (t *tally) report(to *findings, w warn.Warning) {
	switch {
	case t.count == 1:
		to.note(w.At(fmt.Sprintf("cell %.20s", t.first)))
	case t.count > 1:
		to.note(w.At(fmt.Sprintf("cell %.20s and %d more", t.first, t.count-1)))
	}
}

const rowDepth = 3 // worksheet, sheetData, row

func checkSheet(part, sharedStrings *zip.File, found *findings) (err error) {
	s := &sheetCheck{findings: found}
	found.errorTexts = map[string]bool{}
	if s.lengths, err = stringLengths(sharedStrings, found); err != nil {
		return err
	}
	if err := walkPart(part, rowDepth, s.visit); err != nil {
		if s.row == 0 {
			return err
		}
		return fmt.Errorf("row %d: %w", s.row, err)
	}
	found.lastRow = s.row
	s.errorCells.report(found, warn.ContentChanged.New("an error such as #N/A is read as an empty cell"))
	s.uncomputed.report(found, warn.FormulaNotComputed.New(
		"a formula has no saved result; open the workbook in a spreadsheet, recalculate it and save it"))
	s.unknown.report(found, warn.UnsupportedType.Newf(
		"the type %.20q is not supported, so the content would be read as a number or as text", s.unknownKind))
	s.merged.report(found, warn.ContentChanged.New("only the first row of the merged cells has the value"))
	return nil
}

func (s *sheetCheck) visit(token xml.Token, depth int) error {
	switch t := token.(type) {
	case xml.StartElement:
		return s.start(&t, depth)
	case xml.CharData:
		s.needsRewrite = s.needsRewrite || escapedPair.Match(t)
		if s.inValue {
			s.value = append(s.value, t...)
		}
	case xml.EndElement:
		if s.inValue = false; t.Name.Local == "c" && depth == rowDepth+1 {
			return s.endCell()
		}
	}
	return nil
}

func (s *sheetCheck) start(e *xml.StartElement, depth int) (err error) {
	switch name, place := e.Name.Local, attribute(e, "r"); name {
	case "row":
		next := s.row + 1
		if place != "" {
			next, _ = strconv.Atoi(place) // an invalid number yields 0, which is rejected below
		}
		if next <= s.row || next > excelize.TotalRows || depth != rowDepth {
			return corrupt("the next row is out of order")
		}
		s.row, s.column, s.rowBytes = next, 0, 0
	case "c":
		next := s.column + 1
		if place != "" {
			next, _, err = excelize.CellNameToCoordinates(place)
		}
		if err != nil || next <= s.column || next > excelize.MaxColumns || depth != rowDepth+1 {
			return corrupt("a cell is out of order")
		}
		s.column, s.kind, s.value, s.computed = next, attribute(e, "t"), s.value[:0], false
		s.hasValue = false
		return s.checkStyle(e)
	case "v":
		s.inValue, s.hasValue = true, true
	case "is":
		s.hasValue = true
	case "f":
		s.computed = true
	case "mergeCell":
		if cells := attribute(e, "ref"); spansRows(cells) {
			s.merged.add(cells)
		}
	}
	return nil
}

// spansRows reports whether a range such as A1:C2 has more than one row.
func spansRows(cells string) bool {
	first, last, _ := strings.Cut(cells, ":")
	_, top, _ := excelize.SplitCellName(first) // an invalid name yields -1
	_, bottom, _ := excelize.SplitCellName(last)
	return bottom > top
}

// checkStyle rejects a cell whose style attribute is neither empty nor a number. The style cannot be ignored,
// because it may mark the cell as a date.
func (s *sheetCheck) checkStyle(cell *xml.StartElement) error {
	for _, a := range cell.Attr {
		if a.Name.Local != "s" {
			continue
		}
		style := cmp.Or(strings.TrimSpace(a.Value), "0")
		if _, err := strconv.Atoi(style); err != nil {
			return corrupt(fmt.Sprintf("the cell %s has an invalid style %.20q", s.cellName(), style))
		}
		s.needsRewrite = s.needsRewrite || style != a.Value
	}
	return nil
}

func (s *sheetCheck) cellName() string {
	name, _ := excelize.CoordinatesToCellName(s.column, s.row) // start has validated the column and row
	return name
}

// Limits on errorTexts. Spreadsheets have fewer than 20 kinds of error, with short names.
const errorKinds, longestError = 50, 50

// cellKinds lists the valid values of a cell's type attribute.
var cellKinds = []string{"", "n", "s", "str", "inlineStr", "b", "d", "e"}

func (s *sheetCheck) endCell() error {
	switch value := strings.TrimSpace(string(s.value)); {
	case !slices.Contains(cellKinds, s.kind):
		s.unknown.add(s.cellName())
		s.unknownKind = cmp.Or(s.unknownKind, s.kind)
	case s.kind == "str" && strings.Contains(value, "_x"):
		s.needsRewrite = true
	case s.kind == "e":
		s.errorCells.add(s.cellName())
		if len(value) <= longestError && len(s.errorTexts) < errorKinds {
			s.errorTexts[value] = true
		}
	case s.computed && s.lacksResult(value):
		s.uncomputed.add(s.cellName())
	case s.kind == "s" && len(s.value) > 0:
		i, err := strconv.Atoi(value)
		if err != nil || i < 0 || i >= len(s.lengths) {
			return corrupt("the text of the cell " + s.cellName() + " is missing")
		}
		if s.rowBytes += int(s.lengths[i]); s.rowBytes > maxUnitBytes {
			return fmt.Errorf("it is larger than the limit of %d MiB", maxUnitBytes>>20)
		}
	case isLongInteger(expandInteger(value)):
		s.longIntegers = true
	}
	if len(s.value) > 0 && (s.kind == "" || s.kind == "n") {
		return s.numeric.add(s.row, s.column)
	}
	return nil
}

// lacksResult reports whether the current cell, which has a formula and the given value, has no saved result.
func (s *sheetCheck) lacksResult(value string) bool {
	if s.kind == "str" || s.kind == "inlineStr" { // the result may be empty text
		return !s.hasValue
	}
	return value == "" || (value == "0" && s.neverComputed)
}

func attribute(e *xml.StartElement, name string) (value string) {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			value = a.Value
		}
	}
	return value
}
