package transfer

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/warn"
)

// header holds the columns of a CSV file or sheet.
type header struct {
	headRow
	// columns holds the names under which the cells are stored. If every column is stored, an empty or repeated name
	// is replaced. taken maps each name, folded, to the last suffix that was used to make it unique.
	columns []*column
	taken   map[string]int
	export  *cells.Header // nil unless export has written the header
}

// unnamedPrefix starts the name of an unnamed column. The column's position follows, counted from 1.
const unnamedPrefix = "column"

// generatesNames reports whether unnamed and repeated columns get names. With --column_names, an empty name omits the
// column instead.
func (m *mapper) generatesNames() bool { return m.takesAll() && len(m.ColumnNames) == 0 }

func (m *mapper) newHeader(names headRow) *header {
	h := &header{headRow: names, taken: map[string]int{}}
	for _, name := range names.cells {
		h.columns = append(h.columns, newColumn(trimName(name)))
		h.taken[fold(name)] = 1
	}
	seen := map[string]bool{}
	for i, c := range h.columns {
		switch {
		case c.name == "":
			h.columns[i] = h.unnamedColumn(m, i)
		case seen[c.name] && m.generatesNames() && !m.flagNames(c):
			h.columns[i] = h.newName(c.name)
			h.columns[i].remark = remark("column %d repeats the name %.60q, and is stored as %.70q",
				i+1, c.name, h.columns[i].name)
		}
		seen[c.name] = true
	}
	if m.generatesNames() {
		h.widen(m, max(names.width, m.lastNamedPlace()))
	}
	return h
}

// flagNames reports whether a flag refers to column c. Such a column is not renamed if it is repeated: the flag then
// either is ambiguous or ignores all columns of that name.
func (m *mapper) flagNames(c *column) bool {
	roles := append([]*wanted{m.sortKey, m.set, m.expires, m.ttl}, m.ignore...)
	if !m.KeyChosen && m.hasKeyColumn() {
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
		return &column{unnamed: true, remark: remark("column %d has no name and is not imported", i+1)}
	}
	c := h.newName(unnamedPrefix + strconv.Itoa(i+1))
	c.unnamed, c.remark = true, remark("column %d has no name, and is stored as %q", i+1, c.name)
	return c
}

// newName returns a column with a unique name: base if that is unused, and otherwise base with the suffix _2, _3 and
// so on.
func (h *header) newName(base string) *column {
	c := newColumn(base)
	for folded := c.folded; h.taken[c.folded] > 0; {
		h.taken[folded]++
		c = newColumn(base + "_" + strconv.Itoa(h.taken[folded]))
	}
	h.taken[c.folded] = 1
	return c
}

// lastNamedPlace returns the highest position that a flag refers to by a generated name, such as 7 for "column7". It
// is 0 for CSV: only the rows of a sheet may have more columns than their header.
func (m *mapper) lastNamedPlace() (last int) {
	for _, w := range m.given {
		digits, found := strings.CutPrefix(w.folded, unnamedPrefix)
		if found && m.format == XLSX && atoi(digits) <= maxColumns {
			last = max(last, atoi(digits))
		}
	}
	return last
}

// admits reports whether a cell of column c belongs in its row. A blank cell in an unnamed column does not, because
// such a column is often just an empty margin.
func (m *mapper) admits(c *column, blank bool) bool {
	if c.unnamed && blank {
		return false
	}
	if !c.remark.IsZero() && !m.ignores(c) {
		m.warnings.add(0, c.remark)
	}
	c.remark = warn.Warning{}
	return c.name != ""
}

func (h *header) has(w *wanted) bool {
	lacksPart := slices.ContainsFunc(w.parts, func(part *wanted) bool { return !h.has(part) })
	named := slices.ContainsFunc(h.columns, func(c *column) bool { return c.folded == w.folded })
	return named || (len(w.parts) > 0 && !lacksPart)
}

// hasOnlyKey reports whether the mapping would find nothing to store besides the key.
func (h *header) hasOnlyKey(m *mapper) bool {
	return len(h.columns) < 2 && len(m.needed) > 0 && (m.Spread || m.Model == setting.ModelBins)
}

// isSatisfiedBy reports whether the row has all the columns that the mapping requires.
func (m *mapper) isSatisfiedBy(names headRow) bool {
	h := m.newHeader(names)
	return !h.hasOnlyKey(m) && !slices.ContainsFunc(m.needed, func(w *wanted) bool { return !h.has(w) })
}

// check returns an error if the header lacks a column that a flag names, or if it would make every row lose a cell.
func (h *header) check(m *mapper) error {
	var r row
	for _, c := range h.columns {
		r.cells = append(r.cells, cell{column: c})
	}
	for _, w := range slices.Concat(m.needed, m.given) {
		if !h.has(w) {
			return m.faultOf(w, fmt.Errorf("there is no column %q among %s; %s", w.name, r.names(), h.adviceOn(w, m)))
		}
	}
	if h.hasOnlyKey(m) {
		return fmt.Errorf("the only column is %s; set the separator with --delimiter", r.names())
	}
	m.dropIgnored(&r)
	for _, w := range []*wanted{m.key, m.sortKey, m.value, m.set, m.expires, m.ttl} {
		if _, err := r.take(w); err != nil {
			return err
		}
	}
	seen := map[string]bool{}
	for _, c := range r.cells {
		if !m.takesAll() || c.used || c.name == "" {
			continue
		}
		if seen[c.name] {
			return fmt.Errorf(
				"the column %q appears more than once; rename one, or leave both out with --ignore_columns",
				c.name,
			)
		}
		seen[c.name] = true
		if err := checkBinName(c.name); err != nil && m.Model == setting.ModelBins {
			return fmt.Errorf("the column %.60q: %w", c.name, err)
		}
	}
	return nil
}

// adviceOn explains how to proceed if the header lacks column w.
func (h *header) adviceOn(w *wanted, m *mapper) string {
	advice := w.flag + " selects the column"
	switch {
	case m.format == XLSX:
		advice += ", and --sheet reads another sheet"
	case len(h.cells) < 2:
		advice += ", and --delimiter sets the separator" + m.adviceOnCommas([]byte(h.cell(0)))
	}
	if !m.takesAll() && len(h.cells) > 1 {
		advice += "; --document stores each row as a document"
	}
	if len(m.ColumnNames) == 0 {
		advice += "; for a file without a header, --column_names a,b,c names the columns"
	}
	return advice
}

// recogniseExport prepares to decode the rows if export has written the given column names.
func (m *mapper) recogniseExport(names []string) *cells.Header {
	export := cells.Recognise(names, !m.format.HasFooter())
	if export == nil || len(m.ColumnNames) > 0 || m.format.hasBackslashes() || (m.Literal && export.List < 0) {
		return nil
	}
	m.ownKeys = m.HashKey+m.SortKey == "" && m.hasKeyColumn()
	m.wholeExport = export.Whole && !m.named()
	m.keylessAllowed = m.wholeExport && export.List < 0
	return export
}

// adoptExport makes h decode its rows if export has written the given names.
func (h *header) adoptExport(m *mapper, names []string) {
	h.export = m.recogniseExport(names)
	if h.export == nil {
		return
	}
	for i, name := range h.export.Names[:min(len(names), len(h.columns))] {
		if i == h.export.List {
			h.columns[i] = &column{}
		} else if name != names[i] {
			h.columns[i] = newColumn(name)
		}
	}
}

// fill appends the cells of a CSV or sheet row to r, each paired with its column. It decodes the cells of an export.
func (h *header) fill(m *mapper, r *row, all []cell) error {
	all = all[:min(len(all), len(h.columns))]
	if err := h.decode(m, all); err != nil {
		return malformed(r.line, r.text, err)
	}
	for i, c := range all {
		c.column = h.columns[i]
		if m.admits(c.column, c.unnamed && c.isBlank()) {
			r.cells = append(r.cells, c)
		}
	}
	return nil
}

func (h *header) decode(m *mapper, all []cell) (err error) {
	if h.export == nil {
		printed := h.isPrintedAsBytes(m, all)
		m.ownKeys = m.ownKeys || printed
		for i := 0; i < len(all) && (printed || m.Escapes); i++ {
			all[i].explicit = len(all[i].text) > 0
			if all[i].text, err = cells.Unescape(all[i].text); err != nil {
				return fmt.Errorf("%s: %w", h.columns[i].name, err)
			}
		}
		return nil
	}
	texts := make([][]byte, len(all))
	for i, c := range all {
		texts[i] = c.text
	}
	encoded, err := h.export.Decode(texts)
	for i := range all {
		all[i].text, all[i].explicit = texts[i], slices.Contains(encoded, i)
	}
	return err
}

// printedBytes matches a cell that the shell has printed with --hex, --b64 or --escape_all.
var printedBytes = regexp.MustCompile(`^(hex:[[:xdigit:]]*|b64:[\w+/]*=*|(\\x[[:xdigit:]]{2})*)$`)

// isPrintedAsBytes reports whether the key and the value of a row are all in such a form.
func (h *header) isPrintedAsBytes(m *mapper, all []cell) (found bool) {
	if m.named() || m.Literal || m.Model == setting.ModelBins || m.format.HasFooter() {
		return false
	}
	for i, c := range all {
		folded := h.columns[i].folded
		if byteColumns[folded] && !printedBytes.Match(c.text) {
			return false
		}
		found = found || (folded == m.key.folded && len(c.text) > 0)
	}
	return found
}
