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

// splitter splits a CSV row into cells. encoding/csv is not suitable, because it changes line endings inside
// cells, has no size limits, and cannot backtrack after an unclosed quote.
//
// A quote is special only at the start of a cell, so 24" monitor needs no quoting. Tab-separated files are
// often written without any quoting, so in those files "Weird Al" Yankovic is accepted as a literal cell.
type splitter struct {
	delimiter byte
	// skipBefore and skipAfter remove the spaces before and after each cell, for files in which all cells are
	// padded.
	skipBefore, skipAfter bool
	// backslashes is true if a backslash escapes the next character and quotes are not special.
	backslashes bool
	// onlyLineFeeds is true if a carriage return is part of its cell instead of ending the row.
	onlyLineFeeds bool
	// enclosed is true if cells may be quoted even though backslashes is set.
	enclosed bool

	spans []span
	at    int // offset at which scan continues
	open  int // start of the quoted cell that scan is in; 0 if none
	// continues is true if the line ends with a carriage return that is part of its last cell, so the row
	// continues.
	continues bool
	// inQuotes is true if escapedCell has read an opening quote but not yet the closing one.
	inQuotes bool
	closed   int // offset of the last closing quote that escapedCell has read
}

// newSplitter returns a splitter configured for the file's format.
func (m *mapper) newSplitter(delimiter byte) splitter {
	return splitter{delimiter: delimiter, backslashes: m.format.hasBackslashes(), onlyLineFeeds: m.format == MySQL, enclosed: m.format == MySQL && m.Delimiter != 0}
}

// span is the byte range of a cell within its row, excluding any enclosing quotes.
type span struct {
	from, to int
	quoted   bool
}

var (
	errOpenQuote = errors.New("a quote is open")
	errRowSize   = fmt.Errorf("a quote is open for more than the limit of %d MiB", maxRow>>20)
)

// maxRow is the maximum size of a multi-line row. It allows for the largest value plus its keys.
const maxRow = maxCell + 1<<20

// split finds the cells of a row. It returns errOpenQuote if the row continues on the next line. The caller
// can then call scan with the extended text.
func (s *splitter) split(text []byte) error {
	s.reset()
	return s.scan(text)
}

func (s *splitter) reset() {
	s.spans, s.at = s.spans[:0], 0
	s.open, s.closed = 0, 0
	s.continues, s.inQuotes = false, false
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
	// skip the copy for an oversized cell, which will be rejected anyway
	if s.spans[i].quoted && bytes.IndexByte(cell, '"') >= 0 &&
		(len(cell) <= maxCell || leastDecoded(cell)-bytes.Count(cell, []byte(`""`)) <= maxCell) {
		return bytes.ReplaceAll(cell, []byte(`""`), []byte(`"`))
	}
	return cell
}

// isBlank reports whether cell i is empty, or is unquoted and contains only white space.
func (s *splitter) isBlank(text []byte, i int) bool {
	cell := text[s.spans[i].from:s.spans[i].to]
	return len(cell) == 0 || !s.spans[i].quoted && len(bytes.TrimSpace(cell)) == 0
}

// filled returns the number of cells, excluding trailing blank cells.
func (s *splitter) filled(text []byte) int {
	n := len(s.spans)
	for n > 0 && s.isBlank(text, n-1) {
		n--
	}
	return n
}

// splitRow splits the row that starts with the given line. While a quoted cell is unclosed, it reads further
// lines. It returns all of the row's lines as one piece, which can be passed to unreadExtraLines.
//
// There are two error results. The first is non-nil if the text is not a valid row, and the second is non-nil if
// the file cannot be read.
func (s *splitter) splitRow(in *textfile.Reader, first textfile.Piece) (whole textfile.Piece, fault, err error) {
	s.reset()
	whole = first
	whole.Text = slices.Clip(first.Text) // the reader owns this slice, so force the first append to copy it
	for joined := false; ; joined = true {
		if s.onlyLineFeeds && whole.End == "\r\n" {
			whole.Text, whole.End = append(whole.Text, '\r'), "\n"
		}
		s.continues = s.onlyLineFeeds && whole.End == "\r"
		if fault = s.scan(whole.Text); !errors.Is(fault, errOpenQuote) {
			return whole, fault, nil
		}
		if len(whole.Text) > maxRow {
			return whole, errRowSize, nil
		}
		if !joined {
			whole.Text = bytes.Clone(whole.Text) // reading the next line may overwrite it
		}
		next, err := in.Line(maxLine)
		switch {
		case errors.Is(err, io.EOF) && s.onlyLineFeeds && whole.End != "": // the line ending is the last part of the cell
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

// unreadExtraLines returns the first line of a multi-line piece, and pushes the remaining lines back to the
// reader. This limits the damage from a stray quote: only one row is rejected, rather than every row up to the
// next quote. The parameters n and "end" are the length and the line ending of the first line.
func unreadExtraLines(in *textfile.Reader, whole textfile.Piece, n int, end string) textfile.Piece {
	if len(whole.Text) > n && len(whole.Text) >= n+len(end) {
		in.Unread(textfile.Piece{Line: whole.Line + 1, Text: whole.Text[n+len(end):], End: whole.End})
	}
	return textfile.Piece{Line: whole.Line, Text: whole.Text[:n], End: end}
}
