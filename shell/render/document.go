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

// This file handles values that are JSON objects or arrays. On a terminal they are displayed as JSON rather
// than as quoted strings, and in any output format their members can be selected as columns.

// longestIndented is the size of the largest document that is indented, and maxIndented is the maximum size
// after indenting. Both are in bytes.
const longestIndented, maxIndented = 64 << 10, 1 << 20

// asJSON returns b as compact JSON if b is a JSON object or array that should be displayed without quotes.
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

// Indented is like Text, for a value that is printed on its own. On a terminal, a JSON document is indented
// with one member per line.
func (p *Printer) Indented(value any) string {
	if b, _ := value.(Bytes); len(b) <= longestIndented {
		var indented bytes.Buffer
		if compact, ok := p.asJSON(b); ok && json.Indent(&indented, compact, "", "  ") == nil && indented.Len() <= maxIndented {
			return indented.String()
		}
	}
	return p.Text(value)
}

// memberColumn is a column such as value.items[0].price, which is extracted from the JSON in another column.
type memberColumn struct {
	of    int
	exact *expr.Paths // nil unless the column name is a valid path in the expression syntax
	steps []*expr.Paths
}

// pick returns a result that applies the printer's View, adding any member columns that the View refers to.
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

// looseSteps parses the path after a column name into its steps. Unlike expressions, it accepts any unquoted
// name, as in value.first-name. A numeric step yields two paths, because only the data shows whether it is a
// member name or an array index.
func looseSteps(text string) (steps []*expr.Paths) {
	for _, step := range strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		name, _ := json.Marshal(step) // encoding a string cannot fail
		readings := []string{fmt.Sprintf("$value[%s]", name)}
		if position, err := strconv.ParseUint(step, 10, 30); err == nil {
			readings = append(readings, fmt.Sprintf("$value[%d]", position))
		}
		paths, _ := expr.ParsePaths(readings...) // fails only for an overlong name, and nil paths match nothing
		steps = append(steps, paths)
	}
	return steps
}

// extract returns the JSON of the column's member in document, or nil if there is no such member.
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

// listedColumn matches up to the next comma outside a quoted name. A quote starts a name only after a bracket
// or parenthesis.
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

// storedText is a string taken from inside a record's value. CSV output escapes it in the same way as a whole
// value.
type storedText string

// JSONCell converts valid JSON to a cell of a result row. Numbers keep their exact text, and empty input
// yields nil.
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
