package render

import (
	"slices"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// This file escapes text. It is the inner loop of exports and long results.

// byteClasses tells appendPlain how to treat each byte.
type byteClasses [256]uint8

// The first two classes are also the number of backslashes before the byte.
const (
	copiedByte = iota
	backslashedByte
	specialByte // left to the caller
)

func newByteClasses(isSpecial func(c byte) bool) *byteClasses {
	classes := &byteClasses{'"': backslashedByte, '\\': backslashedByte}
	for c := range classes {
		if c < ' ' || c == unicode.MaxASCII || isSpecial(byte(c)) {
			classes[c] = specialByte
		}
	}
	return classes
}

// appendPlain appends the text before the first special byte of b, and returns the rest of b.
func (t *byteClasses) appendPlain(dst, b []byte) (out, rest []byte) {
	n := len(dst)
	dst = slices.Grow(dst, 2*len(b))
	dst = dst[:cap(dst)]
	for i, c := range b { // documents have too many quotes for a branch or a search
		class := t[c]
		if class == specialByte {
			return dst[:n], b[i:]
		}
		dst[n] = '\\'
		n += int(class)
		dst[n] = c
		n++
	}
	return dst[:n], nil
}

// runeSet is a bit set, which is much faster than a search of Unicode's tables.
type runeSet [(unicode.MaxRune + 1) / 8]uint8

func (s *runeSet) has(r rune) bool { return s[r>>3]&(1<<(r&7)) != 0 }

func (s *runeSet) add(r rune) { s[r>>3] |= 1 << (r & 7) }

func eachRune(tables []*unicode.RangeTable, visit func(rune)) {
	visitRange := func(low, high, stride uint32) {
		for r := low; r <= high; r += stride {
			visit(rune(r))
		}
	}
	for _, table := range tables {
		for _, r := range table.R16 {
			visitRange(uint32(r.Lo), uint32(r.Hi), uint32(r.Stride))
		}
		for _, r := range table.R32 {
			visitRange(r.Lo, r.Hi, r.Stride)
		}
	}
}

// printable has the characters for which unicode.IsPrint is true, except for the space.
var printable = sync.OnceValue(func() *runeSet {
	set := new(runeSet)
	eachRune(unicode.PrintRanges, set.add)
	return set
})

// hidden has the controls, and format characters such as those that reverse the text. startsHidden has the first bytes
// of their encodings.
var (
	hidden       runeSet
	startsHidden [256]bool
)

// The byte classes of AppendQuoted, and of valid UTF-8 in a JSON string.
var quotedClasses, jsonClasses, htmlClasses *byteClasses

func init() {
	eachRune([]*unicode.RangeTable{unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp}, func(r rune) {
		hidden.add(r)
		startsHidden[string(r)[0]] = true
	})
	quotedClasses = newByteClasses(func(c byte) bool { return c >= utf8.RuneSelf })
	jsonClasses = newByteClasses(func(c byte) bool { return startsHidden[c] })
	htmlClasses = newByteClasses(func(c byte) bool { return startsHidden[c] || c == '<' || c == '>' || c == '&' })
}

// shortEscapes has the letters that stand for control characters in JSON.
var shortEscapes = [' ']byte{'\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}

// AppendJSONString appends valid UTF-8 as a JSON string, with the escapes of package json and of AppendSafeJSON. If
// html is true, it also escapes <, > and &, as json.Marshal does.
func AppendJSONString(dst, text []byte, html bool) []byte {
	classes := jsonClasses
	if html {
		classes = htmlClasses
	}
	dst = append(dst, '"')
	for {
		dst, text = classes.appendPlain(dst, text)
		if len(text) == 0 {
			return append(dst, '"')
		}
		r, size := utf8.DecodeRune(text)
		switch {
		case r < ' ' && shortEscapes[r] != 0:
			dst = append(dst, '\\', shortEscapes[r])
		case size == 1 || hidden.has(r):
			dst = appendJSONEscape(dst, r)
		default:
			dst = append(dst, text[:size]...)
		}
		text = text[size:]
	}
}

// AppendSafeJSON appends encoded JSON with escapes for the characters that a terminal would obey or
// hide. JSON itself requires them only below U+0020.
func AppendSafeJSON(buf, text []byte) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] < unicode.MaxASCII || !startsHidden[text[i]] {
			continue
		}
		if r, size := utf8.DecodeRune(text[i:]); hidden.has(r) {
			buf = appendJSONEscape(append(buf, text[:i]...), r)
			text, i = text[i+size:], -1
		}
	}
	return append(buf, text...)
}

func appendJSONEscape(dst []byte, r rune) []byte {
	const digits = "0123456789abcdef"
	if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
		return appendJSONEscape(appendJSONEscape(dst, high), low)
	}
	return append(dst, '\\', 'u', digits[r>>12], digits[r>>8&15], digits[r>>4&15], digits[r&15])
}
