package apply

import (
	"bytes"
	"strconv"
	"strings"
)

// parseInt reads text as C's strtoll with base 0 does, over the whole of it:
// white space, a sign, then decimal, 0x hexadecimal or leading-0 octal digits.
// Pegasus stores counters as such text, and clients rely on what it accepts.
func parseInt(text []byte) (int64, bool) {
	text = bytes.TrimLeft(text, whiteSpace)
	// Go's syntax is that of C plus underscores and the prefixes 0b and 0o.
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

// parseDecimal is parseInt for decimal digits alone, which may begin with zeros.
func parseDecimal(text []byte) (int64, bool) {
	n, err := strconv.ParseInt(string(bytes.TrimLeft(text, whiteSpace)), 10, 64)
	return n, err == nil
}

const whiteSpace = " \t\n\v\f\r"

// integerParser reads the text of an integer.
type integerParser func(text []byte) (int64, bool)

// parserFor returns the parser that a write has asked for; see kv.UseDecimal.
func parserFor(decimal bool) integerParser {
	if decimal {
		return parseDecimal
	}
	return parseInt
}
