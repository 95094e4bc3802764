package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/arionkv/arion/internal/textfile"
)

// This file has the ways in which databases write NULL into text files, and the rest of the text format of
// PostgreSQL's COPY. In that format tabs separate the cells, quotes have no meaning, and a backslash begins an
// escape. ClickHouse's TabSeparated is the same. MySQL's SELECT INTO OUTFILE has other escapes, leaves carriage
// returns as they are, and can enclose cells in quotes.

const (
	postgresNull = `\N`
	postgresEnd  = `\.` // a line that ends the data in a dump
)

// errAllSkipped is the result of mapping a row of which the user has asked to leave out every value.
var errAllSkipped = errors.New("all values are left out")

// hasNulls reports whether the cells of CSV can tell NULL from an empty string.
func (m *mapper) hasNulls() bool {
	return m.Null != nil || len(m.AlsoNull) > 0 || m.format.hasBackslashes()
}

// isNullText reports whether a cell without quotes stands for NULL.
func (m *mapper) isNullText(text []byte) bool {
	switch {
	case slices.ContainsFunc(m.AlsoNull, func(null string) bool { return null == string(text) }):
		return true
	case m.Null != nil:
		return string(text) == *m.Null
	}
	return m.format.hasBackslashes() && string(text) == postgresNull
}

// skipsEmpty reports whether --skip_empty leaves a cell out.
func (m *mapper) skipsEmpty(r *row, c *cell) bool {
	return m.SkipEmpty && (len(c.text) == 0 || r.isNull(c) || r.json && string(c.text) == `""`)
}

// cellOf returns cell i of the row that has just been split.
func (r *csvRows) cellOf(c *column, row []byte, i int) cell {
	text := r.cell(row, i)
	switch {
	case !r.spans[i].quoted && r.m.isNullText(text):
		return cell{column: c, null: true}
	case r.backslashes && bytes.IndexByte(text, '\\') >= 0 && leastDecoded(text) <= 4*maxCell: // a longer one is refused anyway
		text = unescapeDump(text, r.m.format)
	}
	return cell{column: c, text: text, quoted: r.spans[i].quoted}
}

// escapedCell finds the end of a cell in which a backslash can escape the delimiter or the end of the line.
// If the cell goes on in the next line, it returns errOpenQuote. Then open is one more than the start of the cell.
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
	case s.at == len(text) && s.goesOn:
		s.open = from + 1
		return errOpenQuote
	case s.inQuotes:
		return errNotEnclosed
	case s.closed > from && (s.closed == s.at-1 || string(text[s.closed+1:]) == "\r"): // as with LINES TERMINATED BY '\r\n'
		cell = span{from: from + 1, to: s.closed, quoted: true}
	}
	s.spans, s.at = append(s.spans, cell), s.at+1
	return nil
}

var errNotEnclosed = errors.New("a cell begins with a quote that is not closed")

// adviceOnCommas continues the error about a first line that has too few tabs for a dump, if it has commas.
func (m *mapper) adviceOnCommas(line []byte) string {
	switch commas := bytes.Count(line, []byte(",")); {
	case !m.format.hasBackslashes() || m.Delimiter != 0 || commas < max(1, bytes.Count(line, []byte("\t"))):
		return ""
	case m.format == MySQL:
		return "; if commas separate the cells, give --delimiter ,"
	}
	return "; if it is PostgreSQL's CSV, give --null '' and no --format"
}

// plainEscapeFault rewords the faults of splitRow for a format without quotes.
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

// unescapeDump decodes a cell. Any character without a meaning of its own stands for itself after a
// backslash, so this cannot fail.
func unescapeDump(text []byte, f Format) []byte {
	out := make([]byte, 0, min(len(text), maxCell))
	for {
		plain, rest, found := bytes.Cut(text, []byte(`\`))
		if out = append(out, plain...); !found || len(rest) == 0 {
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

// leadingNumber reads up to most digits at the start of text, and returns the low byte of their value.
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

// warnOfPostgresText finds cells that a database has probably written for NULL or with escapes, in a file
// that is not read so. It takes the row that has just been split.
func (r *csvRows) warnOfPostgresText(whole textfile.Piece) {
	if r.m.format == Postgres || r.m.Literal || r.escapes >= probablyEscaped {
		return
	}
	for _, s := range r.spans {
		switch text := whole.Text[s.from:s.to]; {
		case s.quoted, r.m.isNullText(text):
		case r.m.Null == nil && string(text) == "NULL": // as mysql --batch writes it
			r.m.warnings.add(whole.Line, "NULL is stored as text; --null NULL leaves it out")
			return
		case r.backslashes:
		case r.m.Null == nil && string(text) == postgresNull:
			r.m.warnings.add(whole.Line, `\N is stored as text; --format postgres or mysql reads it as NULL and decodes the other escapes, and --null '\N' only leaves it out`)
			return
		case r.delimiter == '\t' && r.escapes == literal && hasOnlyPostgresEscapes(text):
			r.m.warnings.add(whole.Line, `a backslash is stored as it stands; --format postgres decodes the escapes of COPY, such as \n, \\ and \N`)
			return
		}
	}
}

// hasOnlyPostgresEscapes reports whether text has backslashes, all of which COPY could have written.
func hasOnlyPostgresEscapes(text []byte) (found bool) {
	for {
		_, rest, escape := bytes.Cut(text, []byte(`\`))
		if !escape {
			return found
		}
		if len(rest) == 0 || rest[0] != '\\' && postgresEscapes[rest[0]] == 0 {
			return false
		}
		found, text = true, rest[1:]
	}
}
