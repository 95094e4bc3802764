package expr

import (
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The letters of JSON's single-character escapes, and the bytes that they represent.
const (
	escapeLetters = `"\/bfnrt`
	escapedBytes  = "\"\\/\b\f\n\r\t"
)

// textBuffer is scratch space for unescaping a short string without allocating.
type textBuffer [256]byte

// escapeAt decodes the JSON escape sequence at offset i. size is 0 if there is no valid escape. An unpaired
// surrogate represents U+FFFD.
func escapeAt(b []byte, i int) (r rune, size int) {
	if at(b, i) != '\\' {
		return 0, 0
	}
	if n := strings.IndexByte(escapeLetters, at(b, i+1)); n >= 0 {
		return rune(escapedBytes[n]), 2
	}
	r = hexEscapeAt(b, i, `\u`, 4)
	if r < 0 {
		return 0, 0
	}
	if utf16.IsSurrogate(r) {
		if r = utf16.DecodeRune(r, hexEscapeAt(b, i+6, `\u`, 4)); r != utf8.RuneError {
			return r, 12
		}
	}
	return r, 6
}

// hexEscapeAt parses a hexadecimal escape sequence at offset i. The sequence consists of the given prefix and
// the given number of hex digits, which is two or four. It returns the value of the digits, or -1 if the input
// does not match.
func hexEscapeAt(b []byte, i int, prefix string, digits int) rune {
	if i = checkWord(b, i, prefix); i < 0 || i+digits > len(b) {
		return -1
	}
	var n [2]byte
	if _, err := hex.Decode(n[2-digits/2:], b[i:i+digits]); err != nil {
		return -1
	}
	return rune(n[0])<<8 | rune(n[1])
}

// unescape appends the unescaped form of raw, which is a JSON string without its quotes.
func unescape(dst, raw []byte) []byte {
	for i := 0; ; {
		end := skipPlain(raw, i)
		dst = append(dst, raw[i:end]...)
		r, size := escapeAt(raw, end)
		if size == 0 {
			return dst
		}
		dst, i = utf8.AppendRune(dst, r), end+size
	}
}

func unescapesTo(raw []byte, text string) bool {
	var buf textBuffer
	return string(unescape(buf[:0], raw)) == text
}

// appendQuoted appends text as a string literal of the expression language. The literal is valid JSON if text
// is valid UTF-8.
func appendQuoted(dst []byte, text string) []byte {
	dst = append(dst, '"')
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch n := strings.IndexByte(escapedBytes, text[0]); {
		case n >= 0 && r != '/':
			dst = append(dst, '\\', escapeLetters[n])
		case r < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, r)
		case r == utf8.RuneError && size == 1:
			dst = fmt.Appendf(dst, `\x%02x`, text[0])
		default:
			dst = append(dst, text[:size]...)
		}
		text = text[size:]
	}
	return append(dst, '"')
}
