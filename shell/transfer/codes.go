package transfer

import (
	"bytes"
	"regexp"

	"github.com/arionkv/arion/shell/warn"
)

// Codes such as 008, and lists of codes such as 356,064, can be parsed as numbers, but lose their meaning if
// they are. This file detects columns of codes, for advice and warnings only. It never changes a column's
// type.

// shortestCode is the minimum number of digits in an identifier code, such as a postal code. The minimum
// prevents amounts such as "12" and "12,50" from being mistaken for a code and a list of codes.
const shortestCode = 3

var leadingZero = regexp.MustCompile(`^0\d`)

// codeSigns collects evidence that a column contains codes rather than numbers.
type codeSigns struct {
	zero     bool  // some cell has a leading zero, which a number would lose
	single   bool  // some cell is a single group of digits
	listLine int64 // line of the first cell with several comma-separated groups
	width    int   // number of digits in the first group
	uneven   bool  // some group has a different width or is not a code
}

func (s *codeSigns) observe(line int64, content []byte) {
	if len(content) > longestShaped || !bytes.ContainsAny(content, decimalDigits) {
		return
	}
	s.zero = s.zero || (content[0] == '0' && leadingZero.Match(content))
	if s.uneven {
		return
	}
	for group := range bytes.SplitSeq(content, []byte(",")) {
		if s.width == 0 {
			s.width = len(group)
		}
		s.uneven = s.uneven || len(group) != s.width || s.width < shortestCode || len(bytes.Trim(group, decimalDigits)) > 0
	}
	if len(content) == s.width {
		s.single = true
	} else if s.listLine == 0 {
		s.listLine = line
	}
}

// hasLists reports whether the column contains both single codes and lists of codes, all of the same length.
func (s *codeSigns) hasLists() bool { return s.single && s.listLine > 0 && !s.uneven }

func (s *codeSigns) found() bool { return s.zero || s.hasLists() }

// noteCodes records whether a cell looks like an identifier code rather than a number. It is called for columns
// that no flag names. Even in such a column, --decimal_comma may convert cells to numbers.
func (m *mapper) noteCodes(r *row, c *cell, content []byte) {
	if !m.DecimalComma {
		return
	}
	if c.codes == nil {
		c.codes = &codeSigns{}
		m.maybeCodes = append(m.maybeCodes, c.column)
	}
	c.codes.observe(r.line, bytes.TrimSpace(content))
}

// warningsOfCodes returns warnings about columns of codes that --decimal_comma may have corrupted. That flag
// applies to all columns.
func (m *mapper) warningsOfCodes() []warn.Warning {
	var all warnings
	for _, c := range m.maybeCodes {
		if !c.codes.hasLists() {
			continue
		}
		flag := "--text_columns"
		if m.Document {
			flag = typesFlag(typeItem(c.name, typeText))
		}
		all.add(c.codes.listLine, warn.CodesAsDecimals.With(c.name, flag))
	}
	return all.list()
}
