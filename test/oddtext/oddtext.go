// Package oddtext generates text that is hard to quote or escape.
package oddtext

import "math/rand/v2"

var pieces = []string{
	"a", "Zürich", "a longer plain text", "7", "1.5", "-2", ".", "%", "e3", "f(", "|", "^", "hex:", `\.`,
	" ", ",", ";", "\t", "\n", "\r", `"`, "'", `\`, "=", "+", "-", "@", "＝", "＋", "<", ">", "&",
	"\x00", "\b", "\f", "\x1b", "\x7f", "\u0085", "\u00a0", "\u00ad", "\u200b", "\u200d", "\u2028", "\u202e", "\u3000",
	"\ufe0f", "\ufeff", "\ufffd", "\U000e0001", "東", "ไทย", "مرحبا", "👩", "💻", "👩\u200d",
}

// Text returns a short string of valid UTF-8, which may be empty.
func Text(r *rand.Rand) (text string) {
	for range r.IntN(1 + r.IntN(10)) {
		if r.IntN(20) == 0 {
			text += string(r.Int32N(1 << (8 + r.IntN(13))))
		} else {
			text += pieces[r.IntN(len(pieces))]
		}
	}
	return text
}

// Bytes is like Text, but some results are not UTF-8.
func Bytes(r *rand.Rand) []byte {
	b := []byte(Text(r))
	if len(b) > 0 && r.IntN(6) == 0 {
		b[r.IntN(len(b))] = byte(r.IntN(256))
	}
	return b
}
