package render

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"slices"
	"sync"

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

// appendCSVRow writes text as it is. Other bytes are in base64, and are marked by the row's last cell if the header
// has a column for that, and otherwise by the prefix b64:.
func appendCSVRow(p *Printer, buf []byte, columns []Column, row []any, first bool) []byte {
	header := p.csvHeader(columns)
	if first {
		buf = appendCSV(buf, header)
	}
	style, hasList := cells.Style{Terminal: p.obeysControls()}, len(header) > len(columns)
	texts := make([]string, len(row), len(header))
	var encoded cells.Base64List
	for i, value := range row {
		switch b, isText := p.csvText(value); {
		case !isText:
			texts[i] = p.cell(value)
		case style.Prints(b) && (!hasList || header[i] != "hash_key" || !isKeyless(header, row)):
			texts[i] = string(b)
		case hasList:
			texts[i] = encoded.Encode(header[i], b)
		default:
			texts[i] = string(Base64.Append(nil, b))
		}
	}
	if hasList {
		texts = append(texts, encoded.String())
	}
	return appendCSV(buf, texts)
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

// appendCSV appends one row. A single empty cell is quoted, because readers skip blank lines.
func appendCSV(buf []byte, texts []string) []byte {
	if len(texts) == 1 && texts[0] == "" {
		return append(buf, `""`+"\n"...)
	}
	row := make([]string, len(texts))
	for i, text := range texts {
		row[i] = cells.Defuse(text)
	}
	out := bytes.NewBuffer(buf)
	buffer := csvBuffers.Get().(*bufio.Writer)
	defer csvBuffers.Put(buffer)
	buffer.Reset(out)
	w := csv.NewWriter(buffer)
	_ = w.Write(row) // a bytes.Buffer takes everything
	w.Flush()
	return out.Bytes()
}

// csvBuffers saves an allocation of 4 KiB for each row, because a csv.Writer adopts the bufio.Writer that it is given.
var csvBuffers = sync.Pool{New: func() any { return bufio.NewWriter(nil) }}
