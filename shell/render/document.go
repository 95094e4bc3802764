package render

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/expr"
)

// Values that are JSON objects or arrays are shown as such on a terminal, and their members can be columns in any format.

// longestIndented bounds a document that is shown whole, and maxIndented what indenting may make of it.
const longestIndented, maxIndented = 64 << 10, 1 << 20

// asJSON returns b on one line, if it is a document that is to be shown without quotes.
func (p *Printer) asJSON(b []byte) ([]byte, bool) {
	if p.Screen == nil || !p.People() || cmp.Or(p.Bytes, Quoted) != Quoted || len(b) == 0 || b[0] != '{' && b[0] != '[' {
		return nil, false
	}
	var compact bytes.Buffer
	if !utf8.Valid(b) || json.Compact(&compact, b) != nil {
		return nil, false
	}
	return AppendSafeJSON(nil, compact.Bytes()), true
}

// Indented is Text for a value that stands by itself: a terminal shows a document with a line for each member.
func (p *Printer) Indented(value any) string {
	if b, _ := value.(Bytes); len(b) <= longestIndented {
		var indented bytes.Buffer
		if compact, ok := p.asJSON(b); ok && json.Indent(&indented, compact, "", "  ") == nil && indented.Len() <= maxIndented {
			return indented.String()
		}
	}
	return p.Text(value)
}

// memberColumn is a column such as value.items[0].price, which is taken from the JSON in another.
type memberColumn struct {
	of    int
	paths *expr.Paths // the first that the value has counts
}

// pick returns a result that applies the View, with the member columns that this names.
func (p *Printer) pick(shape Shape) *pickedResult {
	r := &pickedResult{p: p, shape: shape}
	for _, name := range append([]string{strings.TrimPrefix(p.View.Sort, "-")}, p.View.Columns...) {
		at := strings.IndexAny(name, ".[")
		if at < 0 || slices.ContainsFunc(r.shape.Columns, func(c Column) bool { return c.Name == name }) {
			continue
		}
		of, err := r.column(name[:at])
		paths := memberPaths(name[at:])
		if err == nil && paths != nil {
			r.members = append(r.members, memberColumn{of, paths})
			r.shape.Columns = append(slices.Clip(r.shape.Columns), Column{Name: name})
		}
	}
	return r
}

// memberPaths reads the steps after a column's name, or returns nil. Columns also take names without quotes, as in
// value.first-name, where a number may be a position or a name.
func memberPaths(steps string) *expr.Paths {
	if paths, err := expr.ParsePaths("$value" + steps); err == nil {
		return paths
	}
	byPosition, byName := "$value", "$value"
	for _, step := range strings.FieldsFunc(steps, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		byName += "[" + strconv.Quote(step) + "]"
		if _, err := strconv.ParseUint(step, 10, 30); err != nil {
			step = strconv.Quote(step)
		}
		byPosition += "[" + step + "]"
	}
	paths, _ := expr.ParsePaths(byPosition, byName) // nil makes it an unknown column
	return paths
}

func (r *pickedResult) withMembers(row []any) []any {
	row = slices.Clip(row)
	for _, m := range r.members {
		document, _ := row[m.of].(json.RawMessage)
		if b, ok := row[m.of].(Bytes); ok {
			document = json.RawMessage(b)
		}
		var member []byte
		for i := 0; i < m.paths.Len() && member == nil; i++ {
			member = expr.Extract(m.paths, i, expr.Row{Value: document})
		}
		row = append(row, JSONCell(member))
	}
	return row
}

// JSONCell converts valid JSON to the value of a row. Numbers stay exact, and empty input is an absent value.
func JSONCell(encoded []byte) any {
	var text string
	switch {
	case len(encoded) == 0:
		return nil
	case encoded[0] == '"' && json.Unmarshal(encoded, &text) == nil:
		return text
	case encoded[0] == '-' || '0' <= encoded[0] && encoded[0] <= '9':
		return json.Number(encoded)
	}
	return json.RawMessage(encoded)
}
