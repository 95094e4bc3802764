package cells

import (
	"bytes"
	"slices"
	"unicode"
	"unicode/utf8"
)

// IsPlain is a quick test that is true of most short cells. It implies that s keeps text, and that its cell in a CSV or
// TSV file is text itself.
func (s Style) IsPlain(text []byte) bool {
	var all byte
	for _, c := range text {
		if !plainBytes[c] {
			return false
		}
		all |= c
	}
	if all >= utf8.RuneSelf && (s.Terminal || !utf8.Valid(text)) {
		return false
	}
	first, size := utf8.DecodeRune(text)
	return size == 0 || ('0' <= first && first <= '9') || unicode.IsLetter(first)
}

// plainBytes has the bytes that need no attention after the start of a cell.
var plainBytes = func() (plain [256]bool) {
	for c := range plain {
		plain[c] = c >= ' ' && c != unicode.MaxASCII && c != '"' && c != ',' && c != ';'
	}
	return plain
}()

// AppendCell appends text as a cell of a CSV row whose delimiter is comma. It quotes the same cells as encoding/csv,
// whose writer is several times slower.
func (s Style) AppendCell(dst, text []byte, comma byte) []byte {
	if s.IsPlain(text) {
		return append(dst, text...)
	}
	if !s.KeepFormulas && mayHaveFormula(text) {
		text = []byte(Defuse(string(text)))
	}
	if !needsQuotes(text, comma) {
		return append(dst, text...)
	}
	n := len(dst)
	dst = slices.Grow(dst, 2*len(text)+len(`""`))
	dst = dst[:cap(dst)]
	dst[n] = '"'
	for _, c := range text { // documents have too many quotes for a branch or a search
		dst[n+1], dst[n+2] = c, '"'
		n += int(quotedLength[c])
	}
	dst[n+1] = '"'
	return dst[:n+2]
}

// quotedLength is the length of each byte in a quoted cell.
var quotedLength = func() (lengths [256]uint8) {
	for c := range lengths {
		lengths[c] = 1
	}
	lengths['"'] = 2
	return lengths
}()

func needsQuotes(text []byte, comma byte) bool {
	for _, c := range text {
		if c == comma || (c <= '"' && (c == '"' || c == '\n' || c == '\r')) {
			return true
		}
	}
	first, _ := utf8.DecodeRune(text)
	return unicode.IsSpace(first) || bytes.Equal(text, []byte(`\.`)) // which ends the data for PostgreSQL
}
