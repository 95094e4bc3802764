package transfer

import (
	"bytes"
	"fmt"
	"regexp"
)

// Codes such as 008, and lists of codes such as 356,064, can be read as numbers, but then lose their meaning. This file
// recognises their columns, for advice and warnings. It changes no type.

// shortestCode keeps amounts such as 12 and 12,50 from passing for codes.
const shortestCode = 3

var leadingZero = regexp.MustCompile(`^0\d`)

// codeSigns is the evidence that a column holds codes.
type codeSigns struct {
	zero     bool  // some cell begins with a zero that a number would lose
	single   bool  // some cell has one group of digits
	listLine int64 // of the first cell with commas between several groups
	width    int   // of the first group
	uneven   bool  // some group has another width, or is no code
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

// hasLists reports whether the column has both single codes and lists, and all its codes are equally long.
func (s *codeSigns) hasLists() bool { return s.single && s.listLine > 0 && !s.uneven }

func (s *codeSigns) found() bool { return s.zero || s.hasLists() }

// noteCodes takes a cell that may become a number although no flag names its column.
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

// warningsOfCodes names the columns that --decimal_comma may have spoilt, since it acts on all of them.
func (m *mapper) warningsOfCodes() []string {
	var all warnings
	for _, c := range m.maybeCodes {
		if !c.codes.hasLists() {
			continue
		}
		flag := "--text_columns"
		if m.Document {
			flag = typesFlag(typeItem(c.name, typeText))
		}
		all.add(c.codes.listLine, fmt.Sprintf("the comma in the column %.60q is read as a decimal comma, "+
			"but may separate codes; %s keeps them", c.name, flag))
	}
	return all.list()
}
