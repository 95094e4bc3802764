package render

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/arionkv/arion/shell/cells"
)

// csvHeader returns the names of the CSV columns. A result with whole records gets the extra column of an export, so
// that import reads it back exactly. Columns that the user has chosen are printed without it, unless import would
// then decode backslashes.
func (p *Printer) csvHeader(columns []Column) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	hasRecords := slices.Contains(names, "value") &&
		(slices.Contains(names, "hash_key") || slices.Contains(names, "modifications"))
	if cmp.Or(p.Bytes, Quoted) == Quoted && ((hasRecords && len(p.View.Columns) == 0) || cells.HasEscapes(names)) {
		return append(names, cells.Base64Column)
	}
	return names
}

// csvRows writes the rows of one result.
type csvRows struct {
	p       *Printer
	style   cells.Style
	header  []string
	hasList bool // the header ends with cells.Base64Column
}

func newCSVRows(p *Printer, columns []Column) *csvRows {
	header := p.csvHeader(columns)
	return &csvRows{p, cells.Style{Terminal: p.obeysControls()}, header, len(header) > len(columns)}
}

func (c *csvRows) appendHeader(buf []byte) []byte {
	start := len(buf)
	for i, name := range c.header {
		buf = c.appendCell(buf, i, []byte(name))
	}
	return endCSVRow(buf, start)
}

// appendRow writes text as it is. Other bytes are in base64, and are marked by the row's last cell if the header
// has a column for that, and otherwise by the prefix b64:.
func (c *csvRows) appendRow(buf []byte, row []any, first bool) []byte {
	if first {
		buf = c.appendHeader(buf)
	}
	start := len(buf)
	var encoded cells.Base64List
	for i, value := range row {
		b, isText := c.p.csvText(value)
		switch {
		case !isText:
			b = []byte(c.p.cell(value))
		case c.style.Prints(b) && (len(b) > 0 || !c.hasList || c.header[i] != "hash_key" || !isKeyless(c.header, row)):
		case c.hasList:
			b = []byte(encoded.Encode(c.header[i], b))
		default:
			b = Base64.Append(nil, b)
		}
		buf = c.appendCell(buf, i, b)
	}
	if c.hasList {
		buf = c.appendCell(buf, len(row), []byte(encoded.String()))
	}
	return endCSVRow(buf, start)
}

func (c *csvRows) appendCell(buf []byte, column int, text []byte) []byte {
	if column > 0 {
		buf = append(buf, ',')
	}
	return c.style.AppendCell(buf, text, ',')
}

// endCSVRow ends the row that begins at buf[start]. A single empty cell is quoted, because readers skip blank lines.
func endCSVRow(buf []byte, start int) []byte {
	if len(buf) == start {
		buf = append(buf, `""`...)
	}
	return append(buf, '\n')
}

// isKeyless reports whether both keys of a record are empty. Its hash key is then listed as base64, because import
// would otherwise take the row for an empty or incomplete one.
func isKeyless(header []string, row []any) bool {
	for i, value := range row {
		b, isBytes := value.(Bytes)
		if (header[i] == "hash_key" || header[i] == "sort_key") && (!isBytes || len(b) > 0) {
			return false
		}
	}
	return true
}

// csvText returns the bytes of a value that may contain any character. It returns false for other values, and for
// keys and values if a flag has chosen their form.
func (p *Printer) csvText(value any) ([]byte, bool) {
	switch v := value.(type) {
	case Bytes:
		return v, cmp.Or(p.Bytes, Quoted) == Quoted
	case storedText:
		return []byte(v), true
	case json.RawMessage:
		return v, true
	case string:
		return []byte(v), true
	}
	return nil, false
}
