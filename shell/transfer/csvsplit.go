package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/arionkv/arion/internal/textfile"
)

// splitter cuts a row of CSV into cells. encoding/csv cannot serve: it changes the line ends inside
// cells, has no limits, and cannot go back after a quote that is never closed.
//
// A quote has a meaning only at the start of a cell, so 24" monitor needs none. Files with tabs are
// often written without any quoting, so there "Weird Al" Yankovic is a cell as it stands.
type splitter struct {
	delimiter byte
	// skipBefore and skipAfter drop the spaces around cells, in a file that pads them all.
	skipBefore, skipAfter bool
	// backslashes says that quotes have no meaning, and that a backslash escapes the next character.
	backslashes bool
	// onlyLineFeeds says that a carriage return ends no row, and belongs to its cell.
	onlyLineFeeds bool
	// enclosed says that quotes may enclose a cell in spite of backslashes.
	enclosed bool

	spans []span
	at    int // where scan goes on
	open  int // the start of the quoted cell that scan is in; 0 = none
	// goesOn says that the line ends with a carriage return that belongs to its last cell.
	goesOn bool
	// inQuotes says that escapedCell has passed an opening quote, and not the closing one.
	inQuotes bool
	closed   int // the place of the latest closing quote that it has passed
	// passedTab says that some row has had a tab behind a closing quote.
	passedTab bool
}

// newSplitter returns a splitter for the format of a file.
func (m *mapper) newSplitter(delimiter byte) splitter {
	return splitter{delimiter: delimiter, backslashes: m.format.hasBackslashes(), onlyLineFeeds: m.format == MySQL, enclosed: m.format == MySQL && m.Delimiter != 0}
}

// span is the place of a cell in its row, without the quotes around it.
type span struct {
	from, to int
	quoted   bool
}

var (
	errOpenQuote = errors.New("a quote is open")
	errRowSize   = fmt.Errorf("a quote is open for more than the limit of %d MiB", maxRow>>20)
)

// maxRow bounds a row of several lines: the largest value, and its keys.
const maxRow = maxCell + 1<<20

// split finds the cells of a whole row. It returns errOpenQuote if the row goes on in the next line;
// scan continues with the longer text then.
func (s *splitter) split(text []byte) error {
	s.reset()
	return s.scan(text)
}

func (s *splitter) reset() {
	s.spans, s.at, s.open, s.closed, s.goesOn, s.inQuotes = s.spans[:0], 0, 0, 0, false, false
}

func (s *splitter) scan(text []byte) error {
	for s.at <= len(text) {
		if len(s.spans) == maxColumns {
			return errColumns
		}
		if s.backslashes {
			if err := s.escapedCell(text); err != nil {
				return err
			}
			continue
		}
		if s.open == 0 {
			for s.skipBefore && s.at < len(text) && text[s.at] == ' ' {
				s.at++
			}
			if s.at == len(text) || text[s.at] != '"' {
				s.bareCell(text)
				continue
			}
			s.at++
			s.open = s.at
		}
		if err := s.quotedCell(text); err != nil {
			return err
		}
	}
	return nil
}

func (s *splitter) bareCell(text []byte) {
	cell := text[s.at:]
	if n := bytes.IndexByte(cell, s.delimiter); n >= 0 {
		cell = cell[:n]
	}
	from := s.at
	if s.at += len(cell) + 1; s.skipAfter {
		cell = bytes.TrimRight(cell, " ")
	}
	s.spans = append(s.spans, span{from: from, to: from + len(cell)})
}

func (s *splitter) quotedCell(text []byte) error {
	for {
		n := bytes.IndexByte(text[s.at:], '"')
		if n < 0 {
			s.at = len(text)
			return errOpenQuote
		}
		if s.at += n + 1; s.at == len(text) || text[s.at] != '"' {
			break
		}
		s.at++ // a doubled quote
	}
	cell := span{from: s.open, to: s.at - 1, quoted: true}
	s.open = 0
	for s.at < len(text) && (text[s.at] == ' ' || text[s.at] == '\t') && text[s.at] != s.delimiter {
		s.passedTab = s.passedTab || text[s.at] == '\t'
		s.at++
	}
	switch {
	case s.at == len(text) || text[s.at] == s.delimiter:
		s.spans, s.at = append(s.spans, cell), s.at+1
	case s.delimiter == '\t' && !bytes.ContainsAny(text[cell.from:cell.to], "\t\r\n"):
		s.at = cell.from - 1
		s.bareCell(text)
	default:
		first, _ := utf8.DecodeRune(text[s.at:])
		return fmt.Errorf(`text follows the closing quote of a cell, and begins with %q; `+
			`write a quote inside a quoted cell as ""`, first)
	}
	return nil
}

// cell returns the content of cell i, which may alias the row.
func (s *splitter) cell(text []byte, i int) []byte {
	cell := text[s.spans[i].from:s.spans[i].to]
	if s.spans[i].quoted && bytes.IndexByte(cell, '"') >= 0 && (len(cell) <= maxCell || leastDecoded(cell)-bytes.Count(cell, []byte(`""`)) <= maxCell) { // a longer one is refused anyway
		return bytes.ReplaceAll(cell, []byte(`""`), []byte(`"`))
	}
	return cell
}

// isBlank reports whether cell i is empty, or has only blanks and no quotes.
func (s *splitter) isBlank(text []byte, i int) bool {
	cell := text[s.spans[i].from:s.spans[i].to]
	return len(cell) == 0 || !s.spans[i].quoted && len(bytes.TrimSpace(cell)) == 0
}

// filled is the number of cells up to the last that is not blank.
func (s *splitter) filled(text []byte) int {
	n := len(s.spans)
	for n > 0 && s.isBlank(text, n-1) {
		n--
	}
	return n
}

// splitRow splits the row that begins with the line first, and reads further lines while a cell is
// open. It returns all that it has read as one piece, which giveBack can take. fault says that this is
// no row, and err that the file cannot be read.
func (s *splitter) splitRow(in *textfile.Reader, first textfile.Piece) (whole textfile.Piece, fault, err error) {
	s.reset()
	whole = first
	whole.Text = slices.Clip(first.Text) // it belongs to the reader, so the first append must copy it
	for joined := false; ; joined = true {
		if s.onlyLineFeeds && whole.End == "\r\n" {
			whole.Text, whole.End = append(whole.Text, '\r'), "\n"
		}
		s.goesOn = s.onlyLineFeeds && whole.End == "\r"
		if fault = s.scan(whole.Text); !errors.Is(fault, errOpenQuote) {
			return whole, fault, nil
		}
		if len(whole.Text) > maxRow {
			return whole, errRowSize, nil
		}
		if !joined {
			whole.Text = bytes.Clone(whole.Text) // the next line may overwrite it
		}
		next, err := in.Line(maxLine)
		switch {
		case errors.Is(err, io.EOF) && s.onlyLineFeeds && whole.End != "": // that line end is the end of the cell
			next = textfile.Piece{}
		case errors.Is(err, io.EOF):
			return whole, fault, nil
		case err != nil:
			return whole, nil, err
		case len(whole.Text)+len(next.Text) > maxRow:
			in.Unread(next)
			return whole, errRowSize, nil
		}
		whole.Text, whole.End = append(append(whole.Text, whole.End...), next.Text...), next.End
	}
}

// giveBack returns the first line of whole, which is n bytes long and has the given end, and unreads
// the others. So a stray quote costs one row, and not all up to the next quote.
func giveBack(in *textfile.Reader, whole textfile.Piece, n int, end string) textfile.Piece {
	if len(whole.Text) > n && len(whole.Text) >= n+len(end) {
		in.Unread(textfile.Piece{Line: whole.Line + 1, Text: whole.Text[n+len(end):], End: whole.End})
	}
	return textfile.Piece{Line: whole.Line, Text: whole.Text[:n], End: end}
}
