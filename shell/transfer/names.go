package transfer

import (
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

// When every column is stored under its name, the names must be unique and non-empty. This file generates
// names for the columns whose header cell is empty or repeated.

// unnamedPrefix starts the generated name of an unnamed column. It is followed by the column's position,
// counted from 1.
const unnamedPrefix = "column"

// generatesNames reports whether names are generated for unnamed and repeated columns. It is false with
// --column_names, where an empty name omits the column.
func (m *mapper) generatesNames() bool { return m.takesAll() && len(m.ColumnNames) == 0 }

// nameColumns assigns the final names to the header's columns, and appends unnamed columns until the header has
// the given width. It then counts how many of the required columns are present.
func (h *header) nameColumns(m *mapper, width int) {
	h.taken = map[string]int{}
	for _, c := range h.cells {
		h.taken[c.folded] = 1
	}
	seen := map[string]bool{}
	for i, c := range h.cells {
		named := c.column
		switch {
		case c.name == "":
			named = h.unnamedColumn(m, i)
		case seen[c.name] && m.generatesNames() && !m.flagNames(c.column):
			named = h.newName(c.name)
			named.note = warn.DuplicateColumn.With(i+1, c.name, named.name)
		}
		seen[c.name] = true
		h.columns = append(h.columns, named)
	}
	h.widen(m, width)
	for _, w := range m.needed {
		if h.has(w) {
			h.found++
		}
	}
}

// flagNames reports whether a flag refers to column c, for example to use it as the key or to ignore it. If
// several columns have the name that a flag refers to, they are not renamed to make them unique. The flag then
// either is ambiguous or ignores all of these columns.
func (m *mapper) flagNames(c *column) bool {
	roles := append([]*wanted{m.sortKey, m.set, m.expires, m.ttl}, m.ignore...)
	if !m.KeyChosen && m.KeyPrefix == "" {
		roles = append(append(roles, m.key), m.key.parts...)
	}
	return slices.ContainsFunc(roles, func(w *wanted) bool { return w != nil && w.folded == c.folded })
}

// widen appends unnamed columns until the header has width columns.
func (h *header) widen(m *mapper, width int) {
	for len(h.columns) < width {
		h.columns = append(h.columns, h.unnamedColumn(m, len(h.columns)))
	}
}

func (h *header) unnamedColumn(m *mapper, i int) *column {
	if !m.generatesNames() {
		return &column{unnamed: true, note: warn.UnnamedColumnSkipped.With(i + 1)}
	}
	c := h.newName(unnamedPrefix + strconv.Itoa(i+1))
	c.unnamed = true
	c.note = warn.UnnamedColumn.With(i+1, c.name)
	return c
}

// newName returns a column with a unique name: base if that is unused, and otherwise base with the suffix _2,
// _3 and so on.
func (h *header) newName(base string) *column {
	c := newColumn(base)
	for folded := c.folded; h.taken[c.folded] > 0; {
		h.taken[folded]++
		c = newColumn(base + "_" + strconv.Itoa(h.taken[folded]))
	}
	h.taken[c.folded] = 1
	return c
}

// lastNamedPlace returns the highest column number that a flag refers to by a generated name, such as 7 for
// "column7". The number is needed because the rows of a sheet may have more columns than its header.
func (m *mapper) lastNamedPlace() (last int) {
	for _, w := range m.given {
		digits, found := strings.CutPrefix(w.folded, unnamedPrefix)
		if found && atoi(digits) <= maxColumns {
			last = max(last, atoi(digits))
		}
	}
	return last
}

// admits reports whether a cell of column c should be included in its row. A blank cell in an unnamed column is
// omitted, because such a column is often just an empty margin. If there is a warning about the column's name,
// admits emits it once.
func (m *mapper) admits(c *column, blank bool) bool {
	if c.unnamed && blank {
		return false
	}
	if !c.note.IsZero() && !m.ignores(c) {
		m.warnings.add(0, c.note)
		if c.name != "" {
			m.countedSince(countsSettledHeaders)
		}
	}
	c.note = warn.Warning{}
	return c.name != ""
}
