package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/cells"
)

// This file chooses the delimiter of a CSV file. It splits the first lines with each candidate, and takes the one
// under which the rows agree best with their header.

// delimiters lists the delimiters that need no flag.
const delimiters = ",;\t|"

// maxPeekedLines limits the lines that are read ahead. It exceeds headRows, because a row may span several lines.
const maxPeekedLines = 1000

var (
	spacedNames   = regexp.MustCompile(`^"[^"]+"( "[^"]+")+$`)
	spacedNumbers = regexp.MustCompile(`^[-+.\deE]+( [-+.\deE]+)+$`)
)

// isSpaced reports whether single spaces may separate the cells: the first line has quoted names, as R's write.table
// writes them, or has one word for each number in the second line, or the lines are a table of words and numbers.
func isSpaced(lines []textfile.Piece) bool {
	if spacedNames.Match(lines[0].Text) {
		return true
	}
	return len(lines) > 1 && (spacedNumbers.Match(lines[1].Text) || isTableOfWords(lines)) &&
		bytes.Count(lines[0].Text, []byte(" ")) == bytes.Count(lines[1].Text, []byte(" "))
}

// isTableOfWords reports whether the lines below the first have one word for each of at least three names, and
// possibly a row name, and at least two of these columns have only numbers.
func isTableOfWords(lines []textfile.Piece) bool {
	names := len(bytes.Fields(lines[0].Text))
	if names < 3 || bytes.ContainsAny(lines[0].Text, delimiters) {
		return false
	}
	var rows head
	for _, line := range lines[1:min(len(lines), headRows)] {
		words := strings.Fields(string(line.Text))
		if len(words) == names || len(words) == names+1 {
			rows = append(rows, headRow{cells: words})
		} else if len(words) > 0 {
			return false
		}
	}
	numeric := 0
	for at := range names + 1 {
		numeric += pointsIf(rows.hasOnly(at, isValue))
	}
	return numeric >= 2
}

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

func isEmptyLine(text []byte, candidates string) bool {
	return len(bytes.Trim(text, " \t\""+candidates)) == 0 || textfile.IsFence(text)
}

// firstLine returns the first line that can be the header, and the delimiters that the file may have. It returns
// io.EOF if there is no such line.
func firstLine(in *textfile.Reader, m *mapper) (line textfile.Piece, candidates string, err error) {
	candidates = delimiters
	if m.Delimiter != 0 || m.format.hasBackslashes() {
		candidates = string(cmp.Or(m.Delimiter, '\t'))
	}
	for skipped := true; skipped; {
		if line, err = in.Line(maxHeader); err != nil {
			return line, "", err
		}
		hint := bytes.Trim(line.Text, `"`)
		switch {
		case isEmptyLine(line.Text, candidates):
		case len(hint) > len("sep=") && bytes.EqualFold(hint[:len("sep=")], []byte("sep=")):
			candidates = string(cmp.Or(m.Delimiter, hint[len("sep=")]))
		default:
			if skipped, err = m.skipsLine(line.Line); err != nil {
				return line, "", err
			}
		}
	}
	return line, candidates, nil
}

// peekLines returns a copy of the line that has just been read, and of the lines that follow. It pushes all of them
// back to the reader. It does not wait for further lines after the header of an export.
func peekLines(in *textfile.Reader, line textfile.Piece) (lines []textfile.Piece, err error) {
	isSeparator := func(r rune) bool { return r == ',' || r == '\t' }
	export := cells.Recognise(strings.FieldsFunc(string(line.Text), isSeparator), true)
	for size := len(line.Text); ; size += len(line.Text) {
		if err := checkEncoding(in, line); err != nil {
			return nil, err
		}
		line.Text = bytes.Clone(line.Text)
		lines = append(lines, line)
		if size > maxHeader || len(lines) == maxPeekedLines || (export != nil && export.Whole) {
			break
		}
		if line, err = in.Line(maxLine); err != nil { // the reader returns the error again at that position
			break
		}
		if len(line.Text) > maxHeader {
			in.Unread(line)
			break
		}
	}
	for _, line := range slices.Backward(lines) {
		in.Unread(line)
	}
	return lines, nil
}

// headOf splits the first lines of a file into rows. A line that is not a valid row becomes a row without cells.
func headOf(lines []textfile.Piece, s splitter, candidates string) (h head) {
	s.skipBefore = s.delimiter != ' '
	for gap := false; len(lines) > 0 && len(h) < headRows; {
		if len(h) > 0 && isEmptyLine(lines[0].Text, candidates) {
			lines, gap = lines[1:], true
			continue
		}
		text, used := slices.Clip(lines[0].Text), 1
		fault := s.split(text)
		for ; errors.Is(fault, errOpenQuote) && used < len(lines); used++ {
			text = append(append(text, lines[used-1].End...), lines[used].Text...)
			fault = s.scan(text)
		}
		if fault != nil {
			s.reset()
			used = 1
		}
		r := headRow{line: lines[0].Line, width: len(s.spans), afterGap: gap, quoted: fault == nil && s.spans[0].quoted}
		for i := range s.filled(text) {
			r.cells = append(r.cells, trimName(string(s.cell(text, i))))
		}
		h, lines = append(h, r), lines[used:]
		gap = false
	}
	return h
}

// A dialect is the result of splitting the first lines with one delimiter.
type dialect struct {
	delimiter byte
	head      head
	header    headRow
	// score is compared lexicographically, and the greater one wins.
	score []int
}

func newDialect(delimiter byte, h head, m *mapper) dialect {
	m.delimiter = delimiter
	at, _ := h.findHeader(m)
	d := dialect{delimiter: delimiter, head: h, header: h[at]}
	least, most := len(d.header.cells), d.header.width
	satisfies := m.guessesHeader() || m.isSatisfiedBy(d.header)
	if len(m.ColumnNames) > 0 {
		least, most = len(m.ColumnNames), len(m.ColumnNames)
		satisfies = m.fitsNames(d.header, true)
	} else if h.hasRowNames(at, m) {
		most++
	}
	misfits := h[at+1:].count(func(r headRow) bool { return r.width < least || len(r.cells) > most })
	for _, merit := range []bool{satisfies, least > 0, d.header.width > 1, m.format == TSV && delimiter == '\t'} {
		d.score = append(d.score, pointsIf(merit))
	}
	d.score = append(d.score, -at-misfits, pointsIf(d.header.namesKey(m)), pointsIf(h.headsValues(at)))
	return d
}

func pointsIf(merit bool) int {
	if merit {
		return 1
	}
	return 0
}

// fitsNames reports whether the first row has the number of cells that --column_names gives. A header that the flag
// replaces may lack the cell above the row names. delimiterOpen is true if the delimiter is still to be chosen.
func (m *mapper) fitsNames(first headRow, delimiterOpen bool) bool {
	names := len(m.ColumnNames)
	if first.width >= names {
		return len(first.cells) <= names
	}
	return (first.width > 1 || !delimiterOpen) && (m.ShortRows || (m.Header && first.width == names-1))
}

// chooseDialect reads ahead to choose the delimiter, and consumes only the lines above the first that can be the
// header. The result has no rows if the file has no text.
func chooseDialect(in *textfile.Reader, m *mapper) (best dialect, err error) {
	first, candidates, err := firstLine(in, m)
	if errors.Is(err, io.EOF) {
		return best, m.endWithoutHeader()
	}
	if err != nil {
		return best, err
	}
	lines, err := peekLines(in, first)
	if err != nil {
		return best, err
	}
	if candidates == delimiters && isSpaced(lines) {
		candidates += " "
	}
	var all []dialect
	for _, delimiter := range []byte(candidates) {
		all = append(all, newDialect(delimiter, headOf(lines, m.newSplitter(delimiter), candidates), m))
	}
	slices.SortStableFunc(all, func(a, b dialect) int { return slices.Compare(b.score, a.score) })
	best, m.delimiter = all[0], all[0].delimiter
	// The head knows the width of a dump's first row only if no escape or carriage return can continue that row.
	continues := m.format.hasBackslashes() && (lines[0].End == "\r" || bytes.HasSuffix(lines[0].Text, []byte(`\`)))
	switch names := len(m.ColumnNames); {
	case names > 0 && !continues && !m.fitsNames(best.header, len(all) > 1):
		advice := cmp.Or(m.adviceOnCommas(lines[0].Text), adviceOnWidth(best.header.width, names))
		return best, fmt.Errorf("line %d has %s, but --column_names has %s%s; --delimiter sets the separator", first.Line,
			plural.Count(best.header.width, "cell"), plural.Count(names, "name"), advice)
	case len(all) > 1 && best.header.width > 1 && slices.Equal(best.score, all[1].score):
		return best, fmt.Errorf("line %d: both %q and %q could separate the columns; choose one with --delimiter",
			best.header.line, best.delimiter, all[1].delimiter)
	case best.header.width == 1 && names == 0 && !m.Header &&
		((m.guessesHeader() && best.head.hasOtherDelimiter()) || (m.Delimiter == 0 && isTableOfWords(lines))):
		return best, fmt.Errorf("the only column is %.60q; set the separator, as in --delimiter space, or confirm a single "+
			"column with --header", best.header.cell(0))
	}
	return best, nil
}

// hasOtherDelimiter reports whether the first cells of all rows share a character that could separate columns.
func (h head) hasOtherDelimiter() bool {
	return strings.ContainsFunc(delimiters+" :~^#\x01\x1f", func(r rune) bool {
		return h.hasOnly(0, func(text string) bool { return strings.ContainsRune(text, r) })
	})
}
