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

// longestIndented and maxIndented limit the indentation of JSON documents. A document is printed without
// indentation if its size in bytes exceeds longestIndented before indenting, or maxIndented after indenting.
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

// pick returns a result that applies the printer's View to its rows. If the View names a path into a JSON
// column, such as value.price, pick adds a column for that path.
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

// looseSteps splits the path that follows a column name into its components. Unlike the expression parser, it
// accepts any unquoted member name, as in value.first-name. A numeric component may be either a member name or
// an array index, depending on the data, so the result contains a path for each interpretation.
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

// listedColumn matches the first name in a comma-separated list of columns. A comma inside a quoted member name
// does not end the match. A quote starts such a name only directly after an opening bracket or parenthesis,
// ignoring white space.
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

// storedText is a string taken from inside a record's value. Unlike other strings, it keeps the spaces and
// joiners of non-Latin scripts when it is printed.
type storedText string

// JSONCell converts valid JSON to a cell of a result row. Numbers keep their exact text, and empty input
// yields nil.
func JSONCell(encoded []byte) any {
	switch {
	case len(encoded) == 0:
		return nil
	case encoded[0] == '"' && bytes.IndexByte(encoded, '\\') < 0 && utf8.Valid(encoded):
		return storedText(encoded[1 : len(encoded)-1])
	case encoded[0] == '"':
		var text storedText
		if json.Unmarshal(encoded, &text) == nil {
			return text
		}
	case encoded[0] == '-' || '0' <= encoded[0] && encoded[0] <= '9':
		return json.Number(encoded)
	}
	return json.RawMessage(encoded)
}
