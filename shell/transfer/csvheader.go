package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// delimiters lists the delimiters that can be detected automatically.
const delimiters = ",;\t|"

const (
	// maxTitleLines is the maximum number of lines that are searched for the header.
	maxTitleLines = 30
	// maxHeader is the maximum length of a line in that search, in bytes.
	maxHeader = 1 << 20
)

// ParseDelimiter parses the value of --delimiter. It returns 0 for an empty value.
func ParseDelimiter(text string) (byte, error) {
	names := map[string]byte{"": 0, "tab": '\t', `\t`: '\t', "comma": ',', "semicolon": ';', "pipe": '|', "space": ' '}
	if d, known := names[strings.ToLower(text)]; known {
		return d, nil
	}
	if len(text) != 1 || text[0] > '~' || strings.ContainsAny(text, "\"\r\n") {
		return 0, fmt.Errorf("--delimiter is %q; give tab, or one ASCII character other than a quote", text)
	}
	return text[0], nil
}

// header is a line of a file, interpreted as column names.
type header struct {
	splitter
	row       // one cell per column, with a name but no text
	found int // number of required columns that the line contains
	// columns holds the names under which the cells are stored. taken maps each of those names, folded, to the
	// last suffix used to make it unique.
	columns []*column
	taken   map[string]int
	// maybeSingle is true if the rows show no sign of an unknown delimiter, so the file may really have a
	// single column.
	maybeSingle bool
	// short is true if the line has one cell fewer than the rows below it.
	short bool
}

// width returns the number of columns in the header. This is the number of cells in its line, or the number of
// column names if that is larger.
func (h *header) width() int { return max(len(h.spans), len(h.cells)) }

func isEmptyLine(text []byte, candidates string) bool {
	return len(bytes.Trim(text, ` "`+candidates)) == 0 || textfile.IsFence(text)
}

func (m *mapper) headerSplitter(delimiter byte) splitter {
	s := m.newSplitter(delimiter)
	s.skipBefore = delimiter != ' '
	return s
}

// findHeader reads lines until it finds the header, which is the first line that contains all required columns.
// The header also determines the delimiter. If no flag names a column, findHeader guesses the header from the
// structure of the first rows. It returns nil if the file contains no text.
func findHeader(in *textfile.Reader, m *mapper) (*header, error) {
	candidates := delimiters
	if m.Delimiter != 0 || m.format.hasBackslashes() {
		candidates = string(cmp.Or(m.Delimiter, '\t'))
	}
	search := headerSearch{m: m}
	for search.continues() {
		atStart := len(search.titles) == 0
		line, err := in.Line(maxHeader)
		switch {
		case errors.Is(err, io.EOF) && atStart:
			return nil, m.endWithoutHeader()
		case err != nil && !atStart:
			return nil, search.closest.lacks(m)
		case err != nil:
			return nil, err
		case isEmptyLine(line.Text, candidates):
			continue
		}
		sep := bytes.Trim(line.Text, `"`)
		if atStart && len(sep) > len("sep=") && bytes.EqualFold(sep[:len("sep=")], []byte("sep=")) {
			candidates = string(cmp.Or(m.Delimiter, sep[len("sep=")]))
			continue
		}
		above, err := m.skipsToHeaderLine(line.Line)
		if err != nil {
			return nil, err
		}
		if above {
			continue
		}
		if candidates == delimiters && spacedNames.Match(line.Text) {
			candidates += " "
		}
		if len(m.ColumnNames) > 0 {
			return givenHeader(in, line, candidates, m)
		}
		if m.guessesHeader() {
			return guessHeader(in, line, candidates, m)
		}
		h, err := bestHeader(in, line, candidates, m)
		if err != nil {
			return nil, err
		}
		if search.accepts(h) {
			return h, h.check(in, m)
		}
	}
	return nil, search.closest.lacks(m)
}

// bestHeader splits line with each candidate delimiter and returns the best result. If that result has the
// required columns, any continuation lines (for names that contain line breaks) are consumed.
func bestHeader(in *textfile.Reader, line textfile.Piece, candidates string, m *mapper) (*header, error) {
	line.Text = bytes.Clone(line.Text)
	best := &header{row: row{line: line.Line}}
	var fitting []*header
	for _, delimiter := range []byte(candidates) {
		h, err := readHeader(in, line, m.headerSplitter(delimiter), m)
		switch {
		case err != nil:
			return nil, err
		case h.suffices(m) && len(h.cells) > 1:
			fitting = append(fitting, h)
		case h.found > best.found || h.found == best.found && len(h.cells) > len(best.cells):
			best = h
		}
	}
	if len(fitting) > 0 {
		var err error
		if best, err = m.chooseSplit(fitting); err != nil {
			return nil, err
		}
	}
	if best.suffices(m) {
		_, _, err := best.splitRow(in, line)
		return best, err
	}
	return best, nil
}

// readHeader parses line as a header, without consuming the lines that follow. If the line is not a valid
// row, the header has no columns.
func readHeader(in *textfile.Reader, line textfile.Piece, s splitter, m *mapper) (*header, error) {
	whole, fault, err := s.splitRow(in, line)
	if errors.Is(fault, errColumns) {
		err = malformed(line.Line, nil, fault)
	}
	if err != nil {
		return nil, err
	}
	unreadExtraLines(in, whole, len(line.Text), line.End)
	h := &header{splitter: s, row: row{line: line.Line, text: whole.Text}}
	if fault != nil {
		return h, nil //nolint:nilerr // a line that is no row is a title, not a failure
	}
	for i := range s.filled(whole.Text) {
		h.cells = append(h.cells, cell{column: newColumn(trimName(string(s.cell(whole.Text, i))))})
	}
	if len(whole.Text) == len(line.Text) {
		h.allowForRowNames(in, m)
	}
	width := len(h.cells)
	if m.generatesNames() {
		width = len(s.spans)
	}
	h.nameColumns(m, width)
	return h, nil
}

func (h *header) has(w *wanted) bool {
	lacksPart := slices.ContainsFunc(w.parts, func(part *wanted) bool { return !h.has(part) })
	named := slices.ContainsFunc(h.columns, func(c *column) bool { return c.folded == w.folded })
	return named || (len(w.parts) > 0 && !lacksPart)
}

// hasEnough reports whether the header has any column to store besides the key.
func (h *header) hasEnough(m *mapper) bool {
	if len(m.needed) == 0 {
		return len(h.cells) > 1 || h.maybeSingle || m.Header || len(m.ColumnNames) > 0
	}
	return len(h.cells) > 1 || !m.Spread && m.Model != setting.ModelBins
}

// lacks returns an error if the header is missing a column that the mapping requires or that a flag names.
func (h *header) lacks(m *mapper) error {
	for _, w := range slices.Concat(m.needed, m.given) {
		if h.has(w) {
			continue
		}
		advice := w.flag + " selects the column"
		switch {
		case m.adviceOnCommas(h.text) != "":
			advice += m.adviceOnCommas(h.text)
		case len(h.cells) < 2:
			advice += ", --delimiter sets the separator, and --encoding sets the encoding"
		case w == m.value && m.Model == setting.ModelRecords:
			advice += ", and --spread or --document imports all columns"
		case w == m.value:
			advice += ", and --document imports all columns"
		}
		if len(m.ColumnNames) == 0 {
			advice += "; " + adviceOnNoHeader
		}
		if w == m.key && !m.named() && m.Model == setting.ModelRecords && len(h.cells) > 1 {
			advice += "; --document --types auto stores each row as a document"
		}
		return m.faultOf(w, fmt.Errorf("there is no column %q among %s; %s", w.name, h.names(), advice))
	}
	if !h.hasEnough(m) && len(m.needed) == 0 {
		return fmt.Errorf(
			"the only column is %s; set the separator with --delimiter, or confirm a single column with --header", h.names())
	}
	if !h.hasEnough(m) {
		return fmt.Errorf("the only column is %s; set the separator with --delimiter", h.names())
	}
	return nil
}

// check returns an error if the header is unusable, because with this header every row would be rejected or
// would lose a cell.
func (h *header) check(in *textfile.Reader, m *mapper) error {
	if err := checkEncoding(in, h.text); err != nil {
		return malformed(h.line, nil, err)
	}
	return h.checkColumns(m)
}

func (h *header) checkColumns(m *mapper) error {
	if err := h.lacks(m); err != nil {
		return err
	}
	var r row
	for _, c := range h.columns {
		r.cells = append(r.cells, cell{column: c})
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
			return fmt.Errorf("the column %q appears more than once; rename one, or leave both out with --ignore_columns", c.name)
		}
		seen[c.name] = true
		if err := checkBinName(c.name); err != nil && m.Model == setting.ModelBins {
			return fmt.Errorf("the column %.60q: %w", c.name, err)
		}
	}
	return nil
}

// rowSplitter returns the splitter for the data rows. If the header has a space after every delimiter, spaces
// after delimiters are treated as padding and removed. If it also has a space before every delimiter, those
// spaces are removed too.
func (h *header) rowSplitter(m *mapper) splitter {
	s := m.newSplitter(h.delimiter)
	s.skipBefore = (m.Delimiter == 0 || m.Padded) && len(m.ColumnNames) == 0 && !s.backslashes && len(h.cells) > 1
	s.skipAfter = s.skipBefore
	for i := 1; i < min(len(h.cells), len(h.spans)) && s.skipBefore; i++ {
		between := h.text[h.spans[i-1].to:h.spans[i].from]
		s.skipBefore = s.skipBefore && bytes.Contains(between, []byte{h.delimiter, ' '})
		s.skipAfter = s.skipAfter && s.skipBefore && h.text[max(0, h.spans[i-1].to+bytes.IndexByte(between, h.delimiter)-1)] == ' '
	}
	if s.skipBefore && !m.Padded {
		m.warnings.add(0, warn.SpacesTrimmed.With())
	}
	return s
}
