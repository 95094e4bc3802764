package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"

	"github.com/arionkv/arion/shell/warn"
)

// This file decides whether a column's numbers have a decimal point or a decimal comma. Most cells allow only one
// reading, but 1.200 and 1,250 allow both.

// separators records what the numbers of one column show. Each string describes the first cell of its kind.
type separators struct {
	point, comma string // a cell that is a number only with this decimal separator
	// listComma is a cell such as "1,2" in a file that separates everything else with commas. It could be a list.
	listComma string
	// openPoint and openComma are cells such as 1.200 and 1,250.
	openPoint, openComma string
	// fractions is true if some number is not whole in any reading.
	fractions bool
	// plain is true if some number has no separator. A program that writes 52.520 would also write 3.000.
	// ungrouped is true if such a number has more than three digits.
	plain, ungrouped bool
	// delimiter separates the cells. A semicolon is usual where 1.200 means 1200, and a tab is usual everywhere.
	delimiter byte
	// uneven is false while all cells consist of groups of three digits, as codes such as 356,064 do. manyGroups is
	// true if some whole number has at least three groups.
	uneven, manyGroups bool
}

// observe records a cell, and returns it as a number. It returns false if the cell is no number in either reading.
func (s *separators) observe(line int64, text []byte, delimiter byte) (number, bool) {
	n, withPoint := parseNumber(text, '.')
	s.uneven, s.delimiter = s.uneven || !isInThrees(text), delimiter
	if withPoint && n.group == 0 && len(n.fraction) == 0 {
		s.plain, s.fractions = true, s.fractions || !n.isInteger()
		s.ungrouped = s.ungrouped || len(n.whole) > 3
		return n, true
	}
	other, withComma := parseNumber(text, ',')
	if other.group == '.' && bytes.Count(text, []byte(".")) == 3 {
		if _, err := netip.ParseAddr(string(text)); err == nil {
			return n, false
		}
	}
	var first *string
	switch {
	case withPoint && withComma && len(n.fraction) > 0:
		first = &s.openPoint
	case withPoint && withComma && n.group == ',':
		first, n = &s.openComma, other
	case withPoint && withComma:
		s.manyGroups = s.manyGroups || len(text) > len("123,456")
		return n, true
	case withPoint:
		first = &s.point
	case !withComma:
		return n, false
	case (delimiter == ',' || delimiter == 0) && mayBeList(other):
		first, n = &s.listComma, other
	default:
		first, n = &s.comma, other
	}
	s.fractions = s.fractions || (withPoint != withComma && !n.isInteger())
	s.manyGroups = s.manyGroups || (n.isInteger() && len(text) > len("123,456"))
	if *first == "" {
		*first = describeCell(line, text)
	}
	return n, true
}

func isInThrees(text []byte) bool {
	for len(text) > 3 && countDigits(text) == 3 {
		text = text[4:]
	}
	return len(text) == 3 && countDigits(text) == 3
}

// mayBeList reports whether a number with a decimal comma is two rising digits, like the answers to a multiple choice.
func mayBeList(n number) bool {
	isPair := n.sign == 0 && len(n.whole) == 1 && len(n.fraction) == len(",5") && len(n.exponent) == 0
	return isPair && n.whole[0] < n.fraction[1]
}

// areCodes reports whether the cells look like lists of codes or telephone numbers, such as 612 345 678.
func (s *separators) areCodes() bool { return !s.uneven && s.manyGroups }

func (s *separators) areMixed() bool { return s.point != "" && s.comma+s.listComma != "" }

// groupsWithCommas reports whether a comma-separated file has numbers such as "6,718" and 776, and none that suggests
// a decimal comma. A program that meant a fraction would write 776,000 too, or vary the number of digits.
func (s *separators) groupsWithCommas() bool {
	return s.delimiter == ',' && s.openComma != "" && s.plain && s.uneven && !s.ungrouped &&
		s.comma+s.listComma+s.openPoint == ""
}

// convention describes what applies to a whole import: a flag, or else the numbers of the other columns.
type convention struct {
	flag           byte // '.', ',' or 0
	points, commas bool
}

// decide returns the column's decimal separator. If that is only a guess, doubt describes a cell that leaves it open.
// declared is true if a flag says that the column has numbers.
func (s *separators) decide(all convention, declared bool) (decimal byte, doubt string) {
	onlyPoints, onlyCommas := all.points && !all.commas, all.commas && !all.points
	mayGroup := all.commas || s.delimiter == ';' || (s.delimiter == '\t' && s.plain)
	switch {
	case s.areMixed():
		return '.', s.point + ", but " + cmp.Or(s.comma, s.listComma)
	case s.point != "":
		return '.', ""
	case s.comma != "", s.listComma != "" && (declared || onlyCommas || all.flag == ','):
		return ',', ""
	case s.listComma != "":
		return ',', s.listComma
	case all.flag != 0:
		return all.flag, ""
	case s.openComma == "" && (s.openPoint == "" || onlyPoints || !mayGroup):
		return '.', ""
	case s.openComma == "" && s.plain && onlyCommas:
		return ',', ""
	case s.openComma == "" || s.openPoint != "": // 52.520 may be a coordinate, whatever the other columns have
	case !s.uneven && !declared: // 356,064 may be two codes
	case onlyPoints:
		return '.', ""
	case onlyCommas:
		return ',', ""
	}
	if onlyCommas {
		return ',', cmp.Or(s.openComma, s.openPoint)
	}
	return '.', cmp.Or(s.openComma, s.openPoint)
}

func describeCell(line int64, text []byte) string {
	return fmt.Sprintf("line %d has %.40q", line, text)
}

func ambiguousNumber(column, doubt, keepText string) warn.Warning {
	return warn.AmbiguousNumber.Newf("the column %.60q does not show whether its numbers have a decimal point or a "+
		"decimal comma: %s; add --decimal_point or --decimal_comma, or %s to store it as text", column, doubt, keepText)
}
