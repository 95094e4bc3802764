package transfer

import (
	"bytes"
	"regexp"

	"github.com/arionkv/arion/shell/warn"
)

// In a number such as 1.200, the point is a decimal point unless --decimal_comma is given. This file warns if
// the input suggests that such points are thousands separators: the delimiter is a semicolon, or other cells
// have decimal commas.

// evidentDecimalComma matches a number whose comma cannot be a thousands separator.
var evidentDecimalComma = regexp.MustCompile(
	`^[-+\p{Sc}\pZ]*(0,\d+|\d+([.\pZ]\d{3})*,(\d\d?|\d{4,})|\d+(\.\d{3})+,\d+)[%\p{Sc}\pZ]*$`)

// noteComma records whether a cell of any type contains an unambiguous decimal comma.
func (m *mapper) noteComma(cell []byte) {
	if !m.decimalCommas && len(cell) <= longestNumber && bytes.IndexByte(cell, ',') > 0 {
		m.decimalCommas = evidentDecimalComma.Match(cell)
	}
}

// notePoint records whether the point in a numeric cell is certainly a decimal point, or could be a thousands
// separator.
func (m *mapper) notePoint(r *row, c *cell, text string) {
	switch {
	case r.json, c.number, c.decimalPoints && !m.semicolons:
	case !pointedThousands.MatchString(text):
		c.decimalPoints = true
	case c.doubtfulPoint == 0:
		c.doubtfulPoint = r.line
		m.doubtfulPoints = append(m.doubtfulPoints, c.column)
	}
}

func (m *mapper) warningsOfPoints() []warn.Warning {
	var all warnings
	for _, c := range m.doubtfulPoints {
		suggested := m.semicolons || m.decimalCommas
		if c.decimalPoints { // a number such as 1.5 in the same column outweighs either indication alone
			suggested = m.semicolons && m.decimalCommas
		}
		if !suggested {
			continue
		}
		flags := "--decimal_comma"
		if m.Document && m.Types.given[c.folded] == "" {
			flags += " " + typesFlag(typeItem(c.name, typeNumber))
		}
		all.add(c.doubtfulPoint, warn.AmbiguousPoint.With(c.name, flags))
	}
	return all.list()
}
