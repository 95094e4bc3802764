package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/shell/lineedit"
)

// tableResult writes the formats for people.
type tableResult struct {
	p     *Printer
	shape Shape
	rows  [][]any // kept only without Line
	count int
}

func (r *tableResult) Row(values ...any) error {
	r.count++
	if r.p.Format == Vertical { // which needs no widths, so a long scan is not held in memory
		r.rows = [][]any{values}
		defer func() { r.rows = nil }()
		return r.onSide(r.cells(r.shown()))
	}
	if r.shape.Line == nil {
		r.rows = append(r.rows, values)
		return nil
	}
	_, err := fmt.Fprintln(r.p.rowsOut(), r.shape.Line(r.p, values))
	return err
}

// stream returns no format for aligned tables, which need all rows first.
func (r *tableResult) stream() (rowFormat, *int) {
	if r.shape.Line == nil {
		return rowFormat{}, nil
	}
	return rowFormat{r.p.rowsOut(), func(buf []byte, row []any, _ bool) []byte {
		return append(append(buf, r.shape.Line(r.p, row)...), '\n')
	}}, &r.count
}

func (r *tableResult) Done(s Summary) error {
	if err := r.flush(); err != nil {
		return err
	}
	if s.Text != "" {
		if _, err := fmt.Fprintln(r.p.Out, s.Text); err != nil {
			return err
		}
	}
	r.p.footer(r.count, len(r.shape.Columns) > 0, s)
	return nil
}

func (r *tableResult) Fail(f Failure, _ time.Duration) error {
	err := r.flush()
	r.p.PrintFailure(f)
	return err
}

// flush prints the kept rows as a table. Two blanks part the columns; numbers
// stand to the right. What is too wide even without its minor columns stands on its side.
func (r *tableResult) flush() error {
	if r.shape.Line != nil || len(r.rows) == 0 {
		return nil
	}
	columns := r.shown()
	cells := r.cells(columns)
	widths := make([]int, len(columns))
	total := -2
	for i := range columns {
		for _, row := range cells {
			widths[i] = max(widths[i], r.width(row[i]))
		}
		total += widths[i] + 2
	}
	if r.p.Width == 0 || total <= r.p.Width {
		return r.upright(columns, cells, widths)
	}
	for i := len(columns) - 1; i >= 0 && total > r.p.Width && r.p.Format != Wide; i-- {
		if r.shape.Columns[columns[i]].Minor {
			total -= widths[i] + 2
			columns, widths = slices.Delete(columns, i, i+1), slices.Delete(widths, i, i+1)
		}
	}
	if total > r.p.Width {
		return r.onSide(cells)
	}
	return r.upright(columns, r.cells(columns), widths)
}

func (r *tableResult) upright(columns []int, cells [][]string, widths []int) error {
	numeric := make([]bool, len(columns))
	for i, column := range columns {
		numeric[i] = r.numeric(column)
	}
	var line []byte
	return r.writeEach(cells, func(buf []byte, n int, row []string) []byte {
		line = line[:0]
		for i, cell := range row {
			pad := strings.Repeat(" ", widths[i]-r.width(cell))
			if numeric[i] {
				line = append(append(line, pad...), cell...)
			} else {
				line = append(append(line, cell...), pad...)
			}
			line = append(line, "  "...)
		}
		line = bytes.TrimRight(line, " ")
		if n == 0 {
			line = []byte(r.p.styled(bold, string(line)))
		}
		return append(append(buf, line...), '\n')
	})
}

// onSide prints a line per value, and a rule above each row.
func (r *tableResult) onSide(cells [][]string) error {
	width := 0
	for _, name := range cells[0] {
		width = max(width, r.width(name))
	}
	return r.writeEach(cells[1:], func(buf []byte, n int, row []string) []byte {
		buf = fmt.Appendf(buf, "--- row %d\n", r.count-len(r.rows)+n+1)
		for i, cell := range row {
			pad := strings.Repeat(" ", width-r.width(cells[0][i]))
			buf = fmt.Appendf(buf, "%s%s : %s\n", cells[0][i], pad, cell)
		}
		return buf
	})
}

// writeEach prints the lines that appendRow gives for each row, many at a time.
func (r *tableResult) writeEach(rows [][]string, appendRow func(buf []byte, n int, row []string) []byte) error {
	const bytesPerWrite = 32 << 10
	var buf []byte
	for n, row := range rows {
		buf = appendRow(buf, n, row)
		if len(buf) < bytesPerWrite && n+1 < len(rows) {
			continue
		}
		if _, err := r.p.rowsOut().Write(buf); err != nil {
			return err
		}
		buf = buf[:0]
	}
	return nil
}

// width counts the columns of a text on a screen. In a pipe it counts runes, by which a script may cut the lines.
func (r *tableResult) width(text string) int {
	if r.p.Width == 0 {
		return utf8.RuneCountInString(text)
	}
	return lineedit.Width(text)
}

// shown gives the columns that the format has.
func (r *tableResult) shown() []int {
	var columns []int
	for i, c := range r.shape.Columns {
		if !c.Wide || r.p.Format == Wide || r.p.Format == Vertical {
			columns = append(columns, i)
		}
	}
	return columns
}

// cells gives the header and the rows as text.
func (r *tableResult) cells(columns []int) [][]string {
	header := make([]string, len(columns))
	for i, column := range columns {
		header[i] = r.shape.Columns[column].Name
	}
	all := [][]string{header}
	for _, row := range r.rows {
		line := make([]string, len(columns))
		for i, column := range columns {
			line[i] = r.p.Text(row[column])
		}
		all = append(all, line)
	}
	return all
}

// numeric tells whether a column holds numbers, by the first value there is.
func (r *tableResult) numeric(column int) bool {
	for _, row := range r.rows {
		if row[column] != nil {
			_, ok := number(row[column])
			return ok
		}
	}
	return false
}

// number converts a value of one of the types that are aligned and sorted as numbers.
func number(value any) (float64, bool) {
	switch v := value.(type) {
	case json.Number:
		n, err := v.Float64()
		return n, err == nil
	case int, int32, int64, uint16, uint32, uint64, float64, Size, Rate, time.Duration:
		return reflect.ValueOf(value).Convert(reflect.TypeFor[float64]()).Float(), true
	}
	return 0, false
}
