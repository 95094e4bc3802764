package transfer

import (
	"bytes"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// This file recognises output that pandas writes by default but that users rarely intend to import.

// looksLikeFrame reports whether a JSON row looks like a whole pandas data frame, written by to_json in the
// "columns", "index" or "split" layout. In the first two layouts, all values are objects with identical member
// names. An ordinary document can have that structure too, so a row that has a key matches only if it uses row
// numbers as member names.
func (r *row) looksLikeFrame(hasKey bool) bool {
	if len(r.cells) == 0 {
		return false
	}
	columns, data := r.find("columns"), r.find("data")
	if columns != nil && data != nil && len(r.cells) <= 3 {
		return columns.text[0] == '[' && data.text[0] == '['
	}
	labels := firstNames(r.cells[0].text)
	differs := func(c cell) bool { return !slices.Equal(firstNames(c.text), labels) }
	if len(labels) == 0 || slices.ContainsFunc(r.cells, differs) {
		return false
	}
	return labels[0] == "0" || r.cells[0].name == "0" || (!hasKey && len(r.cells) > 1)
}

// firstNames returns the names of the first few members of a JSON object, or nil if value is not an object.
func firstNames(value []byte) (names []string) {
	const compared = 10
	d := jsontext.NewDecoder(bytes.NewBuffer(value), lenient...)
	if open, err := d.ReadToken(); err != nil || open.Kind() != '{' {
		return nil
	}
	for len(names) < compared && d.PeekKind() == '"' {
		name, err := d.ReadToken()
		if err != nil {
			break
		}
		names = append(names, name.String())
		_ = d.SkipValue() // after an error, PeekKind ends the loop
	}
	return names
}
