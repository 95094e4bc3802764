package render

import (
	"cmp"
	"fmt"
	"regexp"
	"time"
	"unicode/utf8"
)

// lineResult writes a row at a time: jsonl, csv, yaml and raw. Results without
// rows, such as that of incr, give their closing facts instead. Errors go to
// stderr as an object (jsonl) or as text.
type lineResult struct {
	p     *Printer
	shape Shape
	write lineWriter
	count int
}

// lineWriter appends one row; first is set for the first of a result.
type lineWriter func(buf []byte, row []any, first bool) []byte

func (p *Printer) newLineResult(shape Shape) *lineResult {
	r := &lineResult{p: p, shape: shape, write: p.appendPlainRow}
	switch p.Format {
	case CSV:
		r.write = newCSVRows(p, shape.Columns).appendRow
	case YAML:
		r.write = newYAMLRows(shape.Columns).appendRow
	case JSONL:
		r.write = func(buf []byte, row []any, _ bool) []byte {
			return append(appendObject(buf, shape.Columns, row), '\n')
		}
	}
	return r
}

func (r *lineResult) Row(values ...any) error {
	r.count++
	_, err := r.p.Out.Write(r.appendRow(nil, values, r.count == 1))
	return err
}

func (r *lineResult) stream() (rowFormat, *int) { return rowFormat{r.p.Out, r.appendRow}, &r.count }

func (r *lineResult) appendRow(buf []byte, row []any, first bool) []byte {
	if value, alone := r.alone(row); alone {
		return append(buf, value...)
	}
	return r.write(buf, row, first)
}

// obeysControls reports whether the output is a terminal, with colours or without.
func (p *Printer) obeysControls() bool { return p.Terminal || p.Screen != nil }

// alone returns the value that -o raw prints by itself, if Shape.Alone names one of type Bytes and
// the output is not a terminal.
func (r *lineResult) alone(values []any) ([]byte, bool) {
	if r.p.Format != Plain || r.shape.Alone == 0 || r.p.obeysControls() {
		return nil, false
	}
	b, ok := values[r.shape.Alone-1].(Bytes)
	return b, ok
}

// Done ends a result. Every line of these formats is a row, so the fields of the summary are
// printed only if the result has no columns. The text of a negative answer goes to Err, where a
// pipe cannot take it for a value.
func (r *lineResult) Done(s Summary) error {
	switch {
	case len(r.shape.Columns) == 0 && len(s.Fields) > 0:
		columns, values := make([]Column, len(s.Fields)), make([]any, len(s.Fields))
		for i, f := range s.Fields {
			columns[i], values[i] = Column{Name: f.Name}, f.Value
		}
		r.shape.Columns = columns
		r.write = r.p.newLineResult(r.shape).write
		if err := r.Row(values...); err != nil {
			return err
		}
	case r.count == 0 && len(r.shape.Columns) > 0 && r.p.Format == CSV:
		if _, err := r.p.Out.Write(newCSVRows(r.p, r.shape.Columns).appendHeader(nil)); err != nil {
			return err
		}
	case s.Code != "" && r.p.Format != JSONL:
		fmt.Fprintln(r.p.Err, s.Text)
	}
	if r.p.Format == JSONL && s.Code != "" {
		closing := &jsonResult{p: &Printer{Out: r.p.Err}, shape: r.shape}
		return closing.summary(appendMember([]byte{'{'}, "verb", r.shape.Verb), s)
	}
	r.p.footer(r.count, len(r.shape.Columns) > 0, s)
	return nil
}

func (r *lineResult) Fail(f Failure, took time.Duration) error {
	if r.p.Format != JSONL {
		r.p.PrintFailure(f)
		return nil
	}
	closing := &jsonResult{p: &Printer{Out: r.p.Err}, shape: r.shape}
	return closing.failure(appendMember([]byte{'{'}, "verb", r.shape.Verb), f, took)
}

func appendObject(buf []byte, columns []Column, row []any) []byte {
	buf = append(buf, '{')
	for i, value := range row {
		buf = appendMember(buf, columns[i].Name, value)
	}
	return append(buf, '}')
}

// cell writes a value without quotes of the shell's own: nothing for what is not
// there, and keys and values with escapes.
func (p *Printer) cell(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case Bytes:
		if cmp.Or(p.Bytes, Quoted) == Quoted || p.Bytes == EscapeAll {
			return EscapeField(v, p.Bytes == EscapeAll)
		}
		return string(p.Bytes.Append(nil, v))
	case Size:
		return fmt.Sprint(int64(v))
	case Rate:
		return fmt.Sprint(float64(v))
	}
	return p.Text(value)
}

// yamlRows writes the rows of one result.
type yamlRows struct {
	names [][]byte // of the columns, quoted where necessary
}

func newYAMLRows(columns []Column) *yamlRows {
	y := new(yamlRows)
	for _, c := range columns {
		y.names = append(y.names, appendYAMLName(nil, c.Name))
	}
	return y
}

func (y *yamlRows) appendRow(buf []byte, row []any, _ bool) []byte {
	lead := "- "
	for i, value := range row {
		buf = fmt.Appendf(buf, "%s%s: ", lead, y.names[i])
		buf = append(appendYAML(buf, value), '\n')
		lead = "  "
	}
	return buf
}

var (
	plainYAMLName = regexp.MustCompile(`^[\pL_$]( ?[-\pL\pN_$.*/%()\[\]"])*$`)
	yamlKeyword   = regexp.MustCompile(`(?i)^(null|true|false|yes|no|on|off)$`)
)

// appendYAMLName quotes a name that YAML could read as anything but that text.
func appendYAMLName(buf []byte, name string) []byte {
	if plainYAMLName.MatchString(name) && !yamlKeyword.MatchString(name) {
		return append(buf, name...)
	}
	return appendYAML(buf, name)
}

// appendYAML writes JSON, which is YAML once the characters are escaped that only JSON allows.
func appendYAML(buf []byte, value any) []byte {
	for _, r := range string(encodeJSON(jsonValue(value))) {
		switch {
		case !hidden.has(r) && r != 0xfffe && r != 0xffff:
			buf = utf8.AppendRune(buf, r)
		case r > 0xffff: // YAML has no surrogate pairs
			buf = fmt.Appendf(buf, `\U%08x`, r)
		default:
			buf = fmt.Appendf(buf, `\u%04x`, r)
		}
	}
	return buf
}

// appendPlainRow writes keys and values as the bytes they are. A terminal gets
// them escaped: it would obey control bytes.
func (p *Printer) appendPlainRow(buf []byte, row []any, _ bool) []byte {
	for i, value := range row {
		if i > 0 {
			buf = append(buf, '\t')
		}
		if b, ok := value.(Bytes); ok && !p.obeysControls() {
			buf = append(buf, b...)
		} else {
			buf = append(buf, p.cell(value)...)
		}
	}
	return append(buf, '\n')
}
