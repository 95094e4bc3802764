package transfer

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	// signedAmount matches the sign, the currency and the number of -$4 and of $ -4.
	signedAmount = regexp.MustCompile(`^([-+\x{2212}]?)(\p{Sc})\pZ*(.+)$`)
	// trailingUnit matches the number and the unit of 52% and of 4 €.
	trailingUnit = regexp.MustCompile(`^(.+?)\pZ*([%\p{Sc}])$`)
)

// cutUnit separates a percent or currency sign from a number. An amount in parentheses is negative.
func cutUnit(text string) (number, unit string) {
	if strings.Trim(text, decimalDigits+"-.,") == "" { // most cells need no pattern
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

// dropUnit reports that the unit of a number is not stored. It refuses a second unit in one column, because those
// numbers could no longer be told apart.
func (m *mapper) dropUnit(r *row, c *cell, unit string) error {
	switch {
	case unit == "" || unit == c.unit:
	case c.unit != "":
		return fmt.Errorf("it has the sign %s, and earlier cells have %s", unit, c.unit)
	default:
		c.unit = unit
		m.warnings.add(r.line, fmt.Sprintf("the numbers of the column %.60q are stored without their %s", c.name, unit))
	}
	return nil
}
