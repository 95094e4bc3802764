package eval

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/object"
)

// parseInt parses all of text like C's strtoll with base 0: white space, a sign, and then decimal,
// hexadecimal (0x) or octal (leading 0) digits. Pegasus stores counters as text in this format, and clients
// rely on exactly what it accepts.
func parseInt(text []byte) (int64, bool) {
	text = bytes.TrimLeft(text, whiteSpace)
	// Go accepts C's syntax, but also underscores and the prefixes 0b and 0o, so reject those.
	digits := bytes.TrimLeft(text, "+-")
	if bytes.IndexByte(digits, '_') >= 0 || len(digits) > 1 && strings.IndexByte("bBoO", digits[1]) >= 0 {
		return 0, false
	}
	n, err := strconv.ParseInt(string(text), 0, 64)
	if err != nil {
		return 0, false
	}
	return n, true
}

// parseDecimal is like parseInt, but accepts only decimal digits. Leading zeros are allowed.
func parseDecimal(text []byte) (int64, bool) {
	n, err := strconv.ParseInt(string(bytes.TrimLeft(text, whiteSpace)), 10, 64)
	return n, err == nil
}

const whiteSpace = " \t\n\v\f\r"

// An integerParser parses the text of an integer.
type integerParser func(text []byte) (int64, bool)

// parserFor returns the integer parser that a write has requested; see kv.UseDecimal.
func parserFor(decimal bool) integerParser {
	if decimal {
		return parseDecimal
	}
	return parseInt
}

// add adds delta to a stored number. A missing or empty record counts as 0. On overflow, it returns the old
// number together with the fault.
func add(stored []byte, delta int64, decimal bool) (int64, object.Fault) {
	if len(stored) == 0 {
		return delta, object.None
	}
	old, ok := parserFor(decimal)(stored)
	if !ok {
		return 0, object.NotInteger
	}
	sum := old + delta
	if (sum > old) != (delta > 0) {
		return old, object.Overflow
	}
	return sum, object.None
}
