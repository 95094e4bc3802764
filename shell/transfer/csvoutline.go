package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/warn"
)

// This file chooses the delimiter when no flag identifies the header. It splits the start of the file with
// each candidate delimiter and compares the resulting outlines.

// maxPeekedLines is the maximum number of lines that are read ahead to guess the header. It allows for rows
// whose cells span several lines.
const maxPeekedLines = 1000

// guessHeader guesses which line is the header, and consumes the input up to and including that line. The caller
// passes the file's first non-empty line, which it has just read.
func guessHeader(in *textfile.Reader, first textfile.Piece, candidates string, m *mapper) (*header, error) {
	best, err := chooseDialect(peekLines(in, first), candidates, m)
	if err != nil {
		return nil, err
	}
	at, skipped := best.outline.settle(m), best.outline.skipWarning(m)
	line, err := in.Line(maxHeader)
	for ; err == nil && line.Line < at; line, err = in.Line(maxHeader) {
		if !isEmptyLine(line.Text, candidates) {
			m.warnings.skip(line.Line, skipped)
		}
	}
	if err != nil {
		return nil, err
	}
	line.Text = bytes.Clone(line.Text)
	h, err := readHeader(in, line, m.headerSplitter(best.delimiter), m)
	if err != nil {
		return nil, err
	}
	_, fault, err := h.splitRow(in, line)
	if err != nil {
		return nil, err
	}
	if fault != nil {
		return nil, fmt.Errorf("line %d cannot be read as the header: %w", line.Line, fault)
	}
	h.maybeSingle = !best.outline.hasOtherDelimiter()
	if len(h.cells) == 1 && len(m.needed) == 0 && !m.Header {
		m.warnings.add(0, warn.SingleColumn.With(h.names()))
	}
	return h, h.check(in, m)
}

// peekLines returns the given line, which the caller has just read, together with the lines that follow it. It
// pushes all these lines back to the reader. The result is valid only until they are read again.
func peekLines(in *textfile.Reader, line textfile.Piece) (lines []textfile.Piece) {
	var err error // ignored here; the reader returns it again at that position
	for size := 0; err == nil; line, err = in.Line(maxLine) {
		size += len(line.Text)
		if size > maxHeader || len(lines) == maxPeekedLines {
			lines = append(lines, line) // the last line read does not need to be copied
			break
		}
		line.Text = bytes.Clone(line.Text)
		lines = append(lines, line)
	}
	for _, line := range slices.Backward(lines) {
		in.Unread(line)
	}
	return lines
}

// outlineOf splits the first lines of a file into rows and cells, for guessing the header. A line that is not a
// valid row yields a row without cells.
func outlineOf(lines []textfile.Piece, s splitter, candidates string) (o outline) {
	gap := false
	for len(lines) > 0 && len(o) < outlineRows {
		if len(o) > 0 && isEmptyLine(lines[0].Text, candidates) {
			lines, gap = lines[1:], true
			continue
		}
		text, used := slices.Clip(lines[0].Text), 1
		fault := s.split(text)
		for ; errors.Is(fault, errOpenQuote) && used < len(lines) && len(lines[used].Text) <= maxHeader; used++ {
			text = append(append(text, '\n'), lines[used].Text...)
			fault = s.scan(text)
		}
		if fault != nil {
			s.reset()
			used = 1
		}
		r := outlineRow{line: lines[0].Line, width: len(s.spans), afterGap: gap}
		r.spaced = r.width > 1 && bytes.HasPrefix(text[s.spans[0].to:], []byte{s.delimiter, ' '})
		for _, cell := range s.spans[:s.filled(text)] {
			r.cells = append(r.cells, shortCell(text[cell.from:cell.to]))
		}
		o = append(o, r)
		lines, gap = lines[used:], false
	}
	return o.withoutMargin()
}

// dialect is the result of splitting the start of a file with one candidate delimiter.
type dialect struct {
	delimiter byte
	outline   outline
	header    outlineRow
	// score is the dialect's score. Scores are compared lexicographically, and the greater one wins.
	score []int64
}

func newDialect(delimiter byte, o outline, m *mapper) dialect {
	// ignore rival headers, or the rows of a summary table would count against the correct delimiter
	at := o.findHeader(m, false)
	h, below := o[at], o[at+1:]
	fitting := below.count(h.fits)
	d := dialect{delimiter: delimiter, outline: o, header: h}
	for _, merit := range []bool{
		len(h.cells) > 0,
		h.width > 1,
		h.keyIndex(m) >= 0,
		m.prefers(delimiter),
		fitting == len(below) && !h.hasValues() && o.headsValues(at),
		2*fitting > len(below),
	} {
		var points int64
		if merit {
			points = 1
		}
		d.score = append(d.score, points)
	}
	d.score = append(d.score, -h.line, int64(fitting-len(below)))
	return d
}

func chooseDialect(lines []textfile.Piece, candidates string, m *mapper) (dialect, error) {
	var all []dialect
	for _, delimiter := range []byte(candidates) {
		all = append(all, newDialect(delimiter, outlineOf(lines, m.headerSplitter(delimiter), candidates), m))
	}
	slices.SortStableFunc(all, func(a, b dialect) int { return slices.Compare(b.score, a.score) })
	best := all[0]
	if len(all) > 1 && best.header.width > 1 && slices.Equal(best.score, all[1].score) {
		return best, errTwoDelimiters(best.header.line, best.delimiter, all[1].delimiter)
	}
	return best, nil
}

func errTwoDelimiters(line int64, a, b byte) error {
	return fmt.Errorf("line %d: both %q and %q could separate the columns; choose one with --delimiter", line, a, b)
}

// hasOtherDelimiter reports whether the first cells of all rows share a character that could be a column
// separator.
func (o outline) hasOtherDelimiter() bool {
	return strings.ContainsFunc(delimiters+" :~^#\x01\x1f", func(r rune) bool {
		return o.columnHasOnly(0, func(text string) bool { return strings.ContainsRune(text, r) })
	})
}
