package transfer

import (
	"regexp"
	"slices"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/warn"
)

// R's write.table starts each row with a row name, but writes no header cell for that column. An unquoted
// comma in every row also makes the rows one cell wider than the header. The column names are therefore
// shifted only if quotes or tab delimiters make that explanation unlikely.

// spacedNames matches a header of quoted names separated by spaces, which R's write.table function writes by
// default.
var spacedNames = regexp.MustCompile(`^"[^"]+"( "[^"]+")+$`)

// allowForRowNames adds an unnamed first column to the header if the rows start with row names. It does not
// consume those rows.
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

// peekWiderRows returns the next rows, without consuming them, if each has exactly one more cell than the header
// and most have a non-empty last cell. Otherwise it returns nil. The boolean is true if the first of these rows
// starts with a quote.
func (h *header) peekWiderRows(in *textfile.Reader, m *mapper) (rows outline, quoted bool) {
	line, err := in.Line(maxLine)
	if err != nil {
		return nil, false // the next read will return the error again
	}
	s, width := m.headerSplitter(h.delimiter), len(h.cells)+1
	if s.split(line.Text) != nil || len(s.spans) != width {
		in.Unread(line)
		return nil, false
	}
	quoted = s.spans[0].quoted
	rows = outlineOf(peekLines(in, line), s, string(h.delimiter))
	// malformed rows, which will be rejected
	rows = slices.DeleteFunc(rows, func(r outlineRow) bool { return r.width == 0 })
	wider := rows.count(func(r outlineRow) bool { return r.width == width })
	filled := rows.count(func(r outlineRow) bool { return len(r.cells) == width })
	if wider < len(rows) || 2*filled <= len(rows) {
		return nil, false
	}
	return rows, quoted
}

// beginsWithNames reports whether the first cells of all rows are non-empty and unique.
func (o outline) beginsWithNames() bool {
	names := map[string]bool{}
	for _, r := range o {
		names[r.cell(0)] = true
	}
	return len(names) == len(o) && !names[""]
}

// warnIfShort warns if the header has fewer cells than the rows, and explains how it is interpreted.
func (h *header) warnIfShort(m *mapper) {
	switch {
	case h.short && len(h.cells) > len(h.spans):
		m.countedSince(countsSettledHeaders)
		m.warnings.add(0, warn.RowNames.With())
	case h.short:
		m.warnings.add(0, warn.ShortHeader.With())
	}
}
