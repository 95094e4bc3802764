package transfer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// If every column is stored under its name, each needs a name of its own. This file invents those that a header lacks.

// unnamedPrefix is followed by the place of a column, counted from 1.
const unnamedPrefix = "column"

// inventsNames is false for --column_names, where an empty name leaves a column out.
func (m *mapper) inventsNames() bool { return m.takesAll() && len(m.ColumnNames) == 0 }

// nameColumns settles the names of the header's cells and of further columns up to a width. It then counts the
// columns that the mapping needs.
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
		case seen[c.name] && m.inventsNames() && !m.flagNames(c.column):
			named = h.newName(c.name)
			named.note = fmt.Sprintf("column %d repeats the name %.60q, and is stored as %.70q", i+1, c.name, named.name)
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

// flagNames reports whether a flag gives a column a role. A repeated name is then ambiguous, or all are ignored.
func (m *mapper) flagNames(c *column) bool {
	roles := append([]*wanted{m.sortKey, m.set, m.expires, m.ttl}, m.ignore...)
	if !m.KeyChosen && m.KeyPrefix == "" {
		roles = append(append(roles, m.key), m.key.parts...)
	}
	return slices.ContainsFunc(roles, func(w *wanted) bool { return w != nil && w.folded == c.folded })
}

// widen adds unnamed columns up to a width.
func (h *header) widen(m *mapper, width int) {
	for len(h.columns) < width {
		h.columns = append(h.columns, h.unnamedColumn(m, len(h.columns)))
	}
}

func (h *header) unnamedColumn(m *mapper, i int) *column {
	if !m.inventsNames() {
		return &column{unnamed: true, note: fmt.Sprintf("column %d has no name and is not imported", i+1)}
	}
	c := h.newName(unnamedPrefix + strconv.Itoa(i+1))
	c.unnamed = true
	c.note = fmt.Sprintf("column %d has no name, and is stored as %q; --ignore_columns %[2]s leaves it out", i+1, c.name)
	return c
}

// newName returns a column with a name that no other has: the base, or else the base with _2, _3 and so on.
func (h *header) newName(base string) *column {
	c := newColumn(base)
	for folded := c.folded; h.taken[c.folded] > 0; {
		h.taken[folded]++
		c = newColumn(base + "_" + strconv.Itoa(h.taken[folded]))
	}
	h.taken[c.folded] = 1
	return c
}

// lastNamedPlace returns the highest place that a flag names as in column7. The header of a sheet does not show how
// many columns its rows have.
func (m *mapper) lastNamedPlace() (last int) {
	for _, w := range m.given {
		digits, found := strings.CutPrefix(w.folded, unnamedPrefix)
		if found && atoi(digits) <= maxColumns {
			last = max(last, atoi(digits))
		}
	}
	return last
}

// admits reports whether a cell belongs to its row, and tells once what was done with its column's name.
// Blank cells of unnamed columns are left out, because such columns are often only margins.
func (m *mapper) admits(c *column, blank bool) bool {
	if c.unnamed && blank {
		return false
	}
	if c.note != "" && !m.ignores(c) {
		m.warnings.add(0, c.note)
		if c.name != "" {
			m.countedSince(countsSettledHeaders)
		}
	}
	c.note = ""
	return c.name != ""
}
