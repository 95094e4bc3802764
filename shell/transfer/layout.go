package transfer

import "fmt"

// Layout describes how a CSV file or a sheet is read. It is empty for other formats, and for a file without any text.
func Layout(r Reader) string {
	if l, ok := r.(*libraryReader); ok {
		r = &l.textReader
	}
	t, ok := r.(*textReader)
	if !ok {
		return ""
	}
	switch rows := t.rows.(type) {
	case *csvRows:
		return rows.header.describe(fmt.Sprintf("delimiter %q", rows.delimiter), t.mapper)
	case *sheetRows:
		name, _ := rows.sheet.Name()
		return rows.header.describe(fmt.Sprintf("sheet %.40q", name), t.mapper)
	}
	return ""
}

func (h *header) describe(source string, m *mapper) string {
	switch {
	case h == nil:
		return ""
	case len(m.ColumnNames) > 0:
		return source
	}
	return fmt.Sprintf("%s, header in line %d", source, h.line)
}
