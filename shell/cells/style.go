package cells

import (
	"bytes"
	"unicode"
)

// Style determines how the cells of a CSV file are written.
type Style struct {
	// KeepFormulas omits the apostrophes that Defuse adds.
	KeepFormulas bool
	// Terminal is true if the file is printed on a terminal, which would obey control characters.
	Terminal bool
}

// Prints reports whether b can be written as text.
func (s Style) Prints(b []byte) bool {
	isObeyed := func(r rune) bool { return r != '\t' && r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
	return IsText(b) && (!s.Terminal || !bytes.ContainsFunc(b, isObeyed))
}

// Keeps reports whether b can be written as text, and import reads it back unchanged under an export's header.
func (s Style) Keeps(b []byte) bool {
	return s.IsPlain(b) || (s.Prints(b) && (!s.KeepFormulas || !mayHaveFormula(b) || Restore(string(b)) == string(b)))
}

// Defuses reports whether the cell for text has additional apostrophes.
func (s Style) Defuses(text []byte) bool {
	return !s.KeepFormulas && mayHaveFormula(text) && len(Defuse(string(text))) > len(text)
}
