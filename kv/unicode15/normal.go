package unicode15

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// NFC returns text in Unicode Normalization Form C, in which accents are composed.
func NFC(text string) string { return normalise(norm.NFC, text) }

// NFD returns text in Unicode Normalization Form D, in which accents are decomposed.
func NFD(text string) string { return normalise(norm.NFD, text) }

// normalise passes only code points that are assigned in Unicode 15.0 to the library, because Unicode
// guarantees that their normal forms stay the same in later versions. An unassigned code point is left
// unchanged, and nothing is composed or reordered across it.
func normalise(form norm.Form, text string) string {
	var result strings.Builder
	done := 0
	for i, r := range text {
		if r >= classCn[0] && classCn.Has(r) {
			result.WriteString(form.String(text[done:i]))
			result.WriteRune(r)
			done = i + utf8.RuneLen(r)
		}
	}
	return result.String() + form.String(text[done:])
}
