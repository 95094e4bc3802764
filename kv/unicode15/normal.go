package unicode15

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// NFC returns a text with its accents composed.
func NFC(text string) string { return normalise(norm.NFC, text) }

// NFD returns a text with its accents decomposed.
func NFD(text string) string { return normalise(norm.NFD, text) }

// normalise shows the library only assigned code points, whose normal forms Unicode guarantees for all later versions.
// An unassigned code point stays as it is, and nothing composes or moves across it.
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
