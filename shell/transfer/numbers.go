package transfer

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/warn"
)

// number is a number as people write it, such as -1,234.50. Its slices alias the text.
type number struct {
	sign     rune   // '-', '+' or 0
	whole    []byte // includes the thousands separators
	group    rune   // the thousands separator, or 0
	fraction []byte // includes the decimal separator
	exponent []byte // includes the e
}

// parseNumber parses text as a number whose decimal separator is '.' or ','. The other of these characters, a space
// or an apostrophe may separate thousands.
func parseNumber(text []byte, decimal byte) (n number, ok bool) {
	if sign, size := utf8.DecodeRune(text); sign == '+' {
		n.sign, text = '+', text[size:]
	} else if sign == '-' || sign == '\u2212' {
		n.sign, text = '-', text[size:]
	}
	end := countDigits(text)
	for mayGroup := 0 < end && end <= 3 && text[0] != '0'; mayGroup && end < len(text); {
		group, size := utf8.DecodeRune(text[end:])
		separates := group != rune(decimal) && strings.ContainsRune(".,' \u00a0\u202f\u2019", group)
		if !separates || (n.group != 0 && group != n.group) || countDigits(text[end+size:]) != 3 {
			break
		}
		n.group, end = group, end+size+3
	}
	n.whole, text = text[:end], text[end:]
	if len(text) > 0 && text[0] == decimal {
		end = 1 + countDigits(text[1:])
		n.fraction, text = text[:end], text[end:]
	}
	if len(text) > 0 && !isExponent(text) {
		return n, false
	}
	n.exponent = text
	return n, len(n.whole) > 0 || len(n.fraction) > 1
}

// infinityOf returns "Infinity" or "-Infinity" if text is an infinity as programs print it, and otherwise "".
func infinityOf(text []byte) string {
	if len(text) > len("-infinity") || countDigits(text) > 0 {
		return ""
	}
	switch strings.ToLower(string(text)) {
	case "inf", "+inf", "infinity", "+infinity", "∞":
		return "Infinity"
	case "-inf", "-infinity", "-∞":
		return "-Infinity"
	}
	return ""
}

// InfinityRefusal returns the refusal for a column of numbers that has an infinity.
func InfinityRefusal(column string) warn.Warning {
	return warn.InfiniteNumber.Newf(`the column %.60q has an infinity, which JSON cannot represent, so it would be `+
		`the string "Infinity" among numbers`, column)
}

func countDigits(text []byte) (n int) {
	for n < len(text) && '0' <= text[n] && text[n] <= '9' {
		n++
	}
	return n
}

func isExponent(text []byte) bool {
	digits := text[1:]
	if len(digits) > 0 && (digits[0] == '+' || digits[0] == '-') {
		digits = digits[1:]
	}
	return (text[0] == 'e' || text[0] == 'E') && 0 < len(digits) && len(digits) <= 3 && countDigits(digits) == len(digits)
}

func (n *number) hasLeadingZero() bool { return len(n.whole) > 1 && n.whole[0] == '0' }

func (n *number) isInteger() bool { return len(n.fraction)+len(n.exponent) == 0 }

// isCode reports whether the text is a code rather than a quantity: 007, +49301234, or a whole number beyond 64 bits.
func (n *number) isCode() bool {
	if n.isInteger() && len(n.whole) > 18 {
		if _, err := strconv.ParseInt(string(n.appendJSON(nil)), 10, 64); err != nil {
			return true
		}
	}
	const shortestPhoneNumber = 7
	return n.hasLeadingZero() || (n.sign == '+' && n.isInteger() && len(n.whole) >= shortestPhoneNumber)
}

// mayBeCode reports whether codes and quantities both have the number's form: +49, "5." or 12e3.
func (n *number) mayBeCode() bool {
	bareExponent := len(n.fraction) == 0 && len(n.exponent) > 0 && countDigits(n.exponent[1:]) > 0
	return n.sign == '+' || len(n.fraction) == 1 || bareExponent
}

// appendJSON appends n as a JSON number. It keeps all digits, because queries compare and add numbers exactly.
func (n *number) appendJSON(out []byte) []byte {
	if n.sign == '-' {
		out = append(out, '-')
	}
	start := len(out)
	for _, b := range n.whole {
		if '0' <= b && b <= '9' && (b != '0' || len(out) > start) {
			out = append(out, b)
		}
	}
	if len(out) == start {
		out = append(out, '0')
	}
	if len(n.fraction) > 1 {
		out = append(append(out, '.'), n.fraction[1:]...)
	}
	return append(out, n.exponent...)
}

var (
	// signedAmount matches an amount such as -$4 or $ -4, and captures its sign, currency symbol and number.
	signedAmount = regexp.MustCompile(`^([-+\x{2212}]?)(\p{Sc})\pZ*(.+)$`)
	// trailingUnit matches an amount such as 52% or 4 €, and captures its number and unit.
	trailingUnit = regexp.MustCompile(`^(.+?)\pZ*([%\p{Sc}])$`)
)

// cutUnit splits text into a number and its percent or currency sign. An amount in parentheses is negative.
func cutUnit(text []byte) (number []byte, unit string) {
	if len(bytes.Trim(text, "0123456789-.,")) == 0 { // fast path for plain numbers
		return text, ""
	}
	inner := minusForParentheses(string(text))
	if found := signedAmount.FindStringSubmatch(inner); found != nil {
		return []byte(found[1] + minusForParentheses(found[3])), found[2]
	}
	if found := trailingUnit.FindStringSubmatch(inner); found != nil {
		return []byte(found[1]), found[2]
	}
	return text, ""
}

func minusForParentheses(text string) string {
	if strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")") {
		return "-" + text[1:len(text)-1]
	}
	return text
}

// fitsFloat reports whether a 64-bit float preserves all the significant digits of a JSON number.
func fitsFloat(text string) bool {
	f, err := strconv.ParseFloat(text, 64)
	digits := func(number string) string {
		mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
		return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
	}
	want := digits(text)
	shortest, full := strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(f, 'e', max(0, len(want)-1), 64)
	return err == nil && (want == digits(shortest) || want == digits(full))
}

// losesDigits reports whether a JSON value contains, at any depth, a fraction that a float cannot hold.
func losesDigits(value []byte) bool {
	if value[0] == '"' || !bytes.ContainsAny(value, ".eE") {
		return false
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(value), lenient...)
	for token, err := d.ReadToken(); err == nil; token, err = d.ReadToken() {
		if token.Kind() == '0' && strings.ContainsAny(token.String(), ".eE") && !fitsFloat(token.String()) {
			return true
		}
	}
	return false
}
