package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// This file handles the ways in which databases represent NULL in text files, and implements the text format
// of PostgreSQL's COPY. In that format, tabs separate the cells, quotes are not special, and a backslash
// starts an escape. ClickHouse's TabSeparated format is the same. MySQL's SELECT INTO OUTFILE uses different
// escapes, does not escape carriage returns, and can enclose cells in quotes.

const (
	postgresNull = `\N`
	postgresEnd  = `\.` // the end-of-data line in a dump
)

// errAllSkipped is returned when mapping a row whose values are all omitted at the user's request.
var errAllSkipped = errors.New("all values are left out")

// hasNulls reports whether the CSV input can distinguish NULL from an empty string.
func (m *mapper) hasNulls() bool {
	return m.Null != nil || len(m.AlsoNull) > 0 || m.format.hasBackslashes()
}

// isNullText reports whether an unquoted cell represents NULL.
func (m *mapper) isNullText(text []byte) bool {
	switch {
	case slices.ContainsFunc(m.AlsoNull, func(null string) bool { return null == string(text) }):
		return true
	case m.Null != nil:
		return string(text) == *m.Null
	}
	return m.format.hasBackslashes() && string(text) == postgresNull
}

// skipsEmpty reports whether c is omitted because of --skip_empty.
func (m *mapper) skipsEmpty(r *row, c *cell) bool {
	return m.SkipEmpty && (len(c.text) == 0 || r.isNull(c) || (r.json && string(c.text) == `""`))
}

// cellOf returns cell i of the row that has just been split.
func (r *csvRows) cellOf(row []byte, i int) cell {
	text := r.cell(row, i)
	switch {
	case !r.spans[i].quoted && r.m.isNullText(text):
		return cell{null: true}
	// skip decoding an oversized cell, which will be rejected anyway
	case r.backslashes && bytes.IndexByte(text, '\\') >= 0 && leastDecoded(text) <= 4*maxCell:
		text = unescapeDump(text, r.m.format)
	}
	return cell{text: text, quoted: r.spans[i].quoted}
}

// escapedCell finds the end of a cell in a format where a backslash can escape the delimiter or the line
// ending. If the cell continues on the next line, it returns errOpenQuote and sets s.open to the cell's start
// offset plus one.
func (s *splitter) escapedCell(text []byte) error {
	from := s.at
	if s.open > 0 {
		from, s.open = s.open-1, 0
	}
	for ; s.at < len(text) && (text[s.at] != s.delimiter || s.inQuotes); s.at++ {
		switch c := text[s.at]; {
		case c == '\\' && s.at+1 == len(text):
			s.open = from + 1
			return errOpenQuote
		case c == '\\':
			s.at++
		case c == '"' && s.inQuotes:
			s.inQuotes, s.closed = false, s.at
		case c == '"' && s.enclosed && s.at == from:
			s.inQuotes = true
		}
	}
	cell := span{from: from, to: s.at}
	switch {
	case s.at == len(text) && s.continues:
		s.open = from + 1
		return errOpenQuote
	case s.inQuotes:
		return errNotEnclosed
	// a trailing \r comes from LINES TERMINATED BY '\r\n'
	case s.closed > from && (s.closed == s.at-1 || string(text[s.closed+1:]) == "\r"):
		cell = span{from: from + 1, to: s.closed, quoted: true}
	}
	s.spans, s.at = append(s.spans, cell), s.at+1
	return nil
}

var errNotEnclosed = errors.New("a cell begins with a quote that is not closed")

// adviceOnCommas returns advice to append to an error if the first line of a supposedly tab-separated dump
// appears to be comma-separated. Otherwise it returns "".
func (m *mapper) adviceOnCommas(line []byte) string {
	switch commas := bytes.Count(line, []byte(",")); {
	case !m.format.hasBackslashes() || m.Delimiter != 0 || commas < max(1, bytes.Count(line, []byte("\t"))):
		return ""
	case m.format == MySQL:
		return "; if commas separate the cells, give --delimiter ,"
	}
	return "; if it is PostgreSQL's CSV, give --null '' and no --format"
}

// plainEscapeFault rewords an error from splitRow for formats that use backslash escapes instead of quotes.
func plainEscapeFault(fault error) error {
	switch {
	case errors.Is(fault, errOpenQuote):
		return errors.New("the file ends with a backslash")
	case errors.Is(fault, errRowSize):
		return fmt.Errorf("its lines are longer than the limit of %d MiB", maxRow>>20)
	}
	return fault
}

var postgresEscapes = map[byte]byte{'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

var mysqlEscapes = map[byte]byte{'0': 0, 'b': '\b', 'n': '\n', 'r': '\r', 't': '\t', 'Z': 0x1a}

// unescapeDump decodes the backslash escapes in a cell. It cannot fail, because a backslash followed by any
// other character stands for that character.
func unescapeDump(text []byte, f Format) []byte {
	out := make([]byte, 0, min(len(text), maxCell))
	for {
		plain, rest, found := bytes.Cut(text, []byte(`\`))
		out = append(out, plain...)
		if !found || len(rest) == 0 {
			return out
		}
		value, n := rest[0], 1
		if f == MySQL {
			if control, known := mysqlEscapes[value]; known {
				value = control
			}
		} else if control, known := postgresEscapes[value]; known {
			value = control
		} else if b, digits := leadingNumber(rest, 8, 3); digits > 0 {
			value, n = b, digits
		} else if b, digits := leadingNumber(rest[1:], 16, 2); value == 'x' && digits > 0 {
			value, n = b, 1+digits
		}
		out, text = append(out, value), rest[n:]
	}
}

// leadingNumber parses the digits at the start of text in the given base, up to the given maximum number of
// digits. It returns the low byte of the value and the number of digits read.
func leadingNumber(text []byte, base, most int) (value byte, digits int) {
	for ; digits < min(most, len(text)); digits++ {
		digit, err := strconv.ParseUint(string(text[digits:digits+1]), base, 8)
		if err != nil {
			break
		}
		value = value*byte(base) + byte(digit)
	}
	return value, digits
}
