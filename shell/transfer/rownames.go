package transfer

import (
	"regexp"
	"slices"

	"github.com/arionkv/arion/internal/textfile"
)

// R's write.table begins each row with its name, and gives that column no cell in the header. A comma within a cell of
// each row has the same effect, so the names are moved only in files whose quotes or tabs make that unlikely.

const adviceOnShortHeader = "the rows have one cell more than the header; " +
	"--header --column_names a,b,c names all columns in their order"

// spacedNames matches the header that write.table writes by default.
var spacedNames = regexp.MustCompile(`^"[^"]+"( "[^"]+")+$`)

// allowForRowNames adds an unnamed first column if the rows begin with their names. It leaves those rows to be read.
func (h *header) allowForRowNames(in *textfile.Reader, m *mapper) {
	mayAdd := (m.named() || m.takesAll()) && len(m.ColumnNames) == 0 && !h.backslashes
	if !mayAdd || len(h.cells) < 2 || len(h.cells) < len(h.spans) {
		return
	}
	rows, quoted := h.peekWiderRows(in, m)
	quoted = quoted && !slices.ContainsFunc(h.spans, func(s span) bool { return !s.quoted })
	if len(rows) == 0 || (len(rows) == 1 && !quoted) {
		return
	}
	h.short = true
	first := h.cells[0].folded
	beginsWithKey := first == m.key.folded || first == m.UsualKey() || slices.Contains(IDColumns, first)
	if rows.beginsWithNames() && (quoted || (h.delimiter == '\t' && !beginsWithKey)) {
		h.cells = slices.Insert(h.cells, 0, cell{column: newColumn("")})
	}
}

// peekWiderRows returns the next rows if each has one cell more than the header, and most have text in it.
// quoted says that the first row begins with a quote.
func (h *header) peekWiderRows(in *textfile.Reader, m *mapper) (rows outline, quoted bool) {
	line, err := in.Line(maxLine)
	if err != nil {
		return nil, false // the next read repeats it
	}
	s, width := m.headerSplitter(h.delimiter), len(h.cells)+1
	if s.split(line.Text) != nil || len(s.spans) != width {
		in.Unread(line)
		return nil, false
	}
	quoted = s.spans[0].quoted
	rows = outlineOf(peekLines(in, line), s, string(h.delimiter))
	rows = slices.DeleteFunc(rows, func(r outlineRow) bool { return r.width == 0 }) // these will be rejected
	wider := rows.count(func(r outlineRow) bool { return r.width == width })
	filled := rows.count(func(r outlineRow) bool { return len(r.cells) == width })
	if wider < len(rows) || 2*filled <= len(rows) {
		return nil, false
	}
	return rows, quoted
}

// beginsWithNames reports whether the first cells tell all rows apart.
func (o outline) beginsWithNames() bool {
	names := map[string]bool{}
	for _, r := range o {
		names[r.cell(0)] = true
	}
	return len(names) == len(o) && !names[""]
}

// warnIfShort says how a header with too few cells is read.
func (h *header) warnIfShort(m *mapper) {
	switch {
	case h.short && len(h.cells) > len(h.spans):
		m.countedSince(countsSettledHeaders)
		m.warnings.add(0, "the first column is taken for row names, because "+adviceOnShortHeader)
	case h.short:
		m.warnings.add(0, adviceOnShortHeader)
	}
}
