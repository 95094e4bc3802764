package transfer

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/arionkv/arion/shell/warn"
)

var (
	// signedAmount matches an amount such as -$4 or $ -4, and captures its sign, currency symbol and number.
	signedAmount = regexp.MustCompile(`^([-+\x{2212}]?)(\p{Sc})\pZ*(.+)$`)
	// trailingUnit matches an amount such as 52% or 4 €, and captures its number and unit.
	trailingUnit = regexp.MustCompile(`^(.+?)\pZ*([%\p{Sc}])$`)
)

// cutUnit splits text into a number and its percent or currency sign. An amount in parentheses is negative.
func cutUnit(text string) (number, unit string) {
	if strings.Trim(text, decimalDigits+"-.,") == "" { // fast path for plain numbers
		return text, ""
	}
	inner := minusForParentheses(text)
	if found := signedAmount.FindStringSubmatch(inner); found != nil {
		return found[1] + minusForParentheses(found[3]), found[2]
	}
	if found := trailingUnit.FindStringSubmatch(inner); found != nil {
		return found[1], found[2]
	}
	return text, ""
}

func minusForParentheses(text string) string {
	if strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")") {
		return "-" + text[1:len(text)-1]
	}
	return text
}

// dropUnit warns that a number's unit is not stored. It returns an error if the column has already used a
// different unit, because the stored numbers would be indistinguishable.
func (m *mapper) dropUnit(r *row, c *cell, unit string) error {
	switch {
	case unit == "" || unit == c.unit:
	case c.unit != "":
		return fmt.Errorf("it has the sign %s, and earlier cells have %s", unit, c.unit)
	default:
		c.unit = unit
		m.warnings.add(r.line, warn.UnitDropped.With(c.name, unit))
	}
	return nil
}
