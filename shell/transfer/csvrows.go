package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/warn"
)

// csvRows reads the rows below the header of a CSV file.
type csvRows struct {
	splitter
	in         *textfile.Reader
	m          *mapper
	header     *header // nil if the file is empty
	headerText []byte
	// width is the number of cells in the first data row. It exceeds the header's width if the rows end with a
	// delimiter and the header does not.
	width int
	// rows counts the data rows, and short those that have several cells, but too few.
	rows, short int64
	cells       []cell
	row         row
}

func newCSVRows(in *textfile.Reader, m *mapper) (*csvRows, error) {
	r := &csvRows{in: in, m: m}
	d, err := chooseDialect(in, m)
	if err != nil || len(d.head) == 0 {
		return r, err
	}
	r.splitter = m.newSplitter(d.delimiter)
	h, consumed := m.settleHeader(d.head)
	r.header = h
	if consumed > 0 {
		if err := r.readHeader(); err != nil {
			return nil, err
		}
	}
	return r, h.check(m)
}

// readHeader consumes the lines up to and including the header, and adapts the splitter to its spacing.
func (r *csvRows) readHeader() error {
	line, err := r.in.Line(maxLine)
	for err == nil && line.Line < r.header.line {
		line, err = r.in.Line(maxLine)
	}
	if err != nil {
		return err
	}
	r.skipBefore = r.delimiter != ' '
	whole, fault, err := r.splitRow(r.in, line)
	if err != nil {
		return err
	}
	if fault != nil {
		return fmt.Errorf("line %d cannot be read as the header: %w", line.Line, fault)
	}
	r.headerText = bytes.Clone(whole.Text)
	var names []string
	for i := range r.spans {
		names = append(names, string(r.cell(whole.Text, i)))
	}
	r.header.adoptExport(r.m, names)
	r.adoptPadding(whole.Text)
	return nil
}

// adoptPadding examines the header that has just been split. If it has a space after every delimiter, such spaces are
// removed from all rows. If it also has a space before every delimiter, those spaces are removed too.
func (r *csvRows) adoptPadding(text []byte) {
	m, names := r.m, r.filled(text)
	r.skipBefore = (m.Delimiter == 0 || m.Padded) && len(m.ColumnNames) == 0 && !r.backslashes && names > 1
	r.skipAfter = r.skipBefore
	for i := 1; i < names; i++ {
		from := r.spans[i-1].to
		between := text[from:r.spans[i].from]
		r.skipBefore = r.skipBefore && bytes.Contains(between, []byte{r.delimiter, ' '})
		r.skipAfter = r.skipAfter && r.skipBefore && text[max(0, from+bytes.IndexByte(between, r.delimiter)-1)] == ' '
	}
}

func (r *csvRows) next() (*row, error) {
	if r.header == nil {
		return nil, io.EOF
	}
	whole, err := r.nextRow()
	if errors.Is(err, io.EOF) {
		r.checkShortRows()
	}
	if err != nil {
		return nil, err
	}
	r.cells = r.cells[:0]
	for i := range r.spans {
		r.cells = append(r.cells, r.cellOf(whole.Text, i))
	}
	if r.header.export == nil {
		r.checkCells(whole)
	}
	r.row = row{line: whole.Line, text: whole.Text, cells: r.row.cells[:0]}
	return &r.row, r.header.fill(r.m, &r.row, r.cells)
}

// nextRow reads and splits the next data row, skipping empty rows and repeated headers.
func (r *csvRows) nextRow() (textfile.Piece, error) {
	for {
		line, err := r.in.Line(maxLine)
		if err != nil {
			return line, err
		}
		whole, fault, err := r.splitRow(r.in, line)
		switch err = cmp.Or(err, checkEncoding(r.in, whole)); {
		case err != nil:
			return whole, err
		case r.backslashes && string(whole.Text) == postgresEnd:
			continue
		case r.m.keylessAllowed && string(whole.Text) == ",,,":
			r.m.warnings.skip(whole.Line, remark("skipped, because it is empty; if it is the record with empty keys "+
				"and an empty value, write hex: in its first cell"))
			continue
		case fault == nil && (r.filled(whole.Text) == 0 || len(r.spans) == 1 && isFiller(whole.Text)):
			continue
		case fault == nil && bytes.Equal(bytes.TrimPrefix(whole.Text, []byte("\ufeff")), r.headerText):
			r.m.warnings.skip(whole.Line, repeatedHeader)
			continue
		case fault == nil:
			fault = r.checkWidth(whole)
		}
		if fault == nil {
			return whole, nil
		}
		if len(whole.Text) > len(line.Text) && !errors.Is(fault, errRowSize) && !r.backslashes {
			fault = errOpenQuote
		}
		// the lines were joined by escapes, which unlike a stray quote are deliberate, so reject them all
		if r.backslashes {
			return whole, malformed(whole.Line, whole.Text, plainEscapeFault(fault))
		}
		first := unreadExtraLines(r.in, whole, len(line.Text), line.End)
		return first, malformed(first.Line, first.Text, fault)
	}
}

var repeatedHeader = remark("skipped, because it repeats the header")

// isFiller reports whether line is a Markdown code fence or the DOS end-of-file marker.
func isFiller(line []byte) bool { return textfile.IsFence(line) || string(line) == "\x1a" }

// checkWidth returns an error if the row's cells do not line up with the header, for example because an
// unquoted cell contains the delimiter.
func (r *csvRows) checkWidth(whole textfile.Piece) error {
	named, n := len(r.header.cells), len(r.spans)
	if n < named && r.m.ShortRows {
		r.pad(whole)
		return nil
	}
	r.width, r.rows = cmp.Or(r.width, n), r.rows+1
	if 1 < n && n < named {
		r.short++
	}
	switch {
	case len(r.m.ColumnNames) > 0 && (n < named || r.filled(whole.Text) > named):
		return fmt.Errorf("it has %s, and --column_names has %s%s",
			plural.Count(n, "cell"), plural.Count(named, "name"), adviceOnWidth(n, named))
	case n < named || r.filled(whole.Text) > len(r.header.columns) || (n > max(named, r.header.width) && n != r.width):
		return fmt.Errorf("it has %s, the header has %d%s", plural.Count(n, "cell"), named, adviceOnWidth(n, named))
	}
	return nil
}

// checkShortRows refuses a file in which so many rows are short that they are its style, rather than damage.
func (r *csvRows) checkShortRows() {
	const oneIn = 20
	if r.short > 1 && oneIn*r.short >= r.rows {
		r.m.warnings.add(0, warn.ShortRows.Newf("%d of %d rows have fewer cells than the header; if only their last "+
			"cells are missing, --allow_short_rows reads those as empty", r.short, r.rows))
	}
}

// adviceOnWidth returns the advice to append to the error for a row with the wrong number of cells, or "" if
// there is none.
func adviceOnWidth(cells, columns int) string {
	if cells >= columns {
		return ""
	}
	return "; --allow_short_rows reads missing last cells as empty"
}

// pad appends empty cells to a short row. It warns if the row may be short for another reason.
func (r *csvRows) pad(whole textfile.Piece) {
	multiline := bytes.ContainsAny(whole.Text, "\r\n") && !r.backslashes
	if multiline || len(r.spans) == 1 || whole.End == "" {
		r.m.warnings.add(whole.Line, warn.DoubtfulRow.New(
			"the short row is stored; check that it is not a comment, truncated, or joined by a stray quote"))
	}
	r.width = cmp.Or(r.width, len(r.header.cells))
	for len(r.spans) < len(r.header.cells) {
		r.spans = append(r.spans, span{from: len(whole.Text), to: len(whole.Text)})
	}
}

// checkCells looks for cells that are valid CSV, but probably do not mean what they say.
func (r *csvRows) checkCells(whole textfile.Piece) {
	for i, c := range r.cells {
		switch {
		case c.quoted && r.swallowsRows(i):
			r.m.warnings.add(whole.Line, warn.DoubtfulRow.New("a quoted cell spans lines that look like rows, and they "+
				`are stored in that cell; write a quote that begins a cell as """ and end the cell with "`))
		case !c.quoted && string(c.text) == postgresNull && !r.m.hasNulls() && !r.m.Literal:
			r.m.warnings.add(whole.Line, warn.AmbiguousEscapes.New(`\N is how databases write NULL; add --format `+
				`postgres or --format mysql, which also decode their escapes, or --null '\N'`))
		case r.seemsEscaped(c.text):
			r.m.warnings.add(whole.Line, warn.AmbiguousEscapes.New(`a cell seems to have the shell's escapes, such as `+
				`\n, \\ or \x2B; --escapes decodes them, and --no_escapes keeps the backslashes`))
		case i < len(r.header.cells) && r.isSecondHeader(i):
			r.m.warnings.add(0, twoHeaders(r.header.line, whole.Line))
		}
	}
}

var (
	onlyEscapes     = regexp.MustCompile(`^([^\\]|\\[\\nrt]|\\x[0-9A-F]{2})*$`)
	distinctEscapes = regexp.MustCompile(`\\\\|\\x`)
	windowsName     = regexp.MustCompile(`^([A-Za-z]:|[A-Z][-A-Z\d]+)\\\S*$`)
)

// seemsEscaped reports whether the columns are those of the shell's output, and a cell has only valid escapes. Unless
// one of them is an escape that people rarely type, JSON and names such as CORP\tom and C:\new are taken literally.
func (r *csvRows) seemsEscaped(text []byte) bool {
	if bytes.IndexByte(text, '\\') < 0 || r.m.Escapes || r.m.Literal || r.backslashes {
		return false
	}
	names := r.header.cells
	printed := slices.Contains(names, "sort_key") && slices.Contains(names, "hash_key")
	if (!printed && !slices.Contains(names, "modifications")) || !onlyEscapes.Match(text) {
		return false
	}
	isLiteral := !distinctEscapes.Match(text) && (windowsName.Match(text) || jsontext.Value(text).IsValid())
	return !isLiteral && !r.header.isPrintedAsBytes(r.m, r.cells[:min(len(r.cells), len(names))])
}

// swallowsRows reports whether two stray quotes seem to have merged several rows into cell i. Such a cell starts with
// the remainder of one row, and ends with the beginning of a later row up to the same column.
func (r *csvRows) swallowsRows(i int) bool {
	text, delimiter := r.cells[i].text, []byte{r.delimiter}
	firstEnd := bytes.IndexAny(text, "\r\n")
	if firstEnd < 0 || len(r.cells) == 1 {
		return false
	}
	first := i + 1 + bytes.Count(text[:firstEnd], delimiter) // number of cells that the first line would have as a row
	last := text[bytes.LastIndexAny(text, "\r\n"):]
	return len(r.header.cells) <= first && first <= len(r.cells) && bytes.Count(last, delimiter) == i
}

// isSecondHeader reports whether cell i repeats the name of the key column, in a row without numbers.
func (r *csvRows) isSecondHeader(i int) bool {
	name := r.header.columns[i]
	if name.folded != r.m.key.folded || r.m.Header || !bytes.EqualFold(r.cells[i].text, []byte(name.name)) {
		return false
	}
	return !slices.ContainsFunc(r.cells, func(c cell) bool { return isValue(string(c.text)) && !isPeriod(string(c.text)) })
}
