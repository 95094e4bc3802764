package transfer

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// This file warns of what pandas writes by default, although it is rarely meant to be imported.

const wholeFrameWarning = "the file is a single JSON object that looks like a whole data frame, " +
	`but is read as one row; write it with orient="records"`

// looksLikeFrame reports whether a row has the layout "columns", "index" or "split" of pandas's to_json. A document can
// have objects of one shape too, so their labels must be row numbers unless the document has no key.
func (r *row) looksLikeFrame(hasKey bool) bool {
	if len(r.cells) == 0 {
		return false
	}
	columns, data := r.cellNamed("columns"), r.cellNamed("data")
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

// firstNames returns the names of an object's first members, and nil for any other value.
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

var unnamedIndex = regexp.MustCompile(`^__index_level_\d+__$`)

// warnOfUnnamedIndex reports the column in which pandas has saved the labels of a Parquet file's rows.
func (m *mapper) warnOfUnnamedIndex(c *column, marked bool) {
	if (marked || unnamedIndex.MatchString(c.name)) && m.takesAll() && !m.flagNames(c) {
		m.warnings.add(0, fmt.Sprintf("the unnamed index of pandas is stored as %q; --ignore_columns %[1]s leaves it out",
			c.name))
	}
}
