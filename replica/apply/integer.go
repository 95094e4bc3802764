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
	text = bytes.TrimLeft(text, " \t\n\v\f\r")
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
