package render

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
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
	exact *expr.Paths // nil unless the column is a path as expressions have them
	steps []*expr.Paths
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
		steps := looseSteps(name[at:])
		if err == nil && len(steps) > 0 {
			exact, _ := expr.ParsePaths("$value" + name[at:])
			r.members = append(r.members, memberColumn{of, exact, steps})
			r.shape.Columns = append(slices.Clip(r.shape.Columns), Column{Name: name})
		}
	}
	return r
}

// looseSteps reads the steps after a column's name. Columns also take names without quotes, as in value.first-name.
// A number gets two paths, since only the value tells whether it is a name or a position.
func looseSteps(text string) (steps []*expr.Paths) {
	for _, step := range strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		name, _ := json.Marshal(step) // a string always encodes
		readings := []string{fmt.Sprintf("$value[%s]", name)}
		if position, err := strconv.ParseUint(step, 10, 30); err == nil {
			readings = append(readings, fmt.Sprintf("$value[%d]", position))
		}
		paths, _ := expr.ParsePaths(readings...) // only an overlong name fails, and nil finds nothing
		steps = append(steps, paths)
	}
	return steps
}

// extract returns the column's JSON within a document, or nil.
func (m *memberColumn) extract(document []byte) []byte {
	if member := firstFound(m.exact, document); member != nil {
		return member
	}
	for _, step := range m.steps {
		document = firstFound(step, document)
	}
	return document
}

func firstFound(paths *expr.Paths, document []byte) (member []byte) {
	for i := 0; i < paths.Len() && member == nil; i++ {
		member = expr.Extract(paths, i, expr.Row{Value: document})
	}
	return member
}

// listedColumn matches up to the next comma outside a quoted name. A quote counts only after a bracket or parenthesis.
var listedColumn = regexp.MustCompile(`^([\[(]\s*("(\\.|[^"\\])*"|'(\\.|[^'\\])*')|[^,])*`)

// SplitColumns splits a list of columns at its commas, and trims the names. Empty names are kept.
func SplitColumns(list string) (names []string) {
	for more := true; more; {
		name := listedColumn.FindString(list)
		names = append(names, strings.TrimSpace(name))
		list, more = strings.CutPrefix(list[len(name):], ",")
	}
	return names
}

func (r *pickedResult) withMembers(row []any) []any {
	row = slices.Clip(row)
	for _, m := range r.members {
		document, _ := row[m.of].(json.RawMessage)
		if b, ok := row[m.of].(Bytes); ok {
			document = json.RawMessage(b)
		}
		row = append(row, JSONCell(m.extract(document)))
	}
	return row
}

// storedText is a text within a record's value. CSV escapes it as it does the value.
type storedText string

// JSONCell converts valid JSON to the value of a row. Numbers stay exact, and empty input is an absent value.
func JSONCell(encoded []byte) any {
	var text storedText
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
