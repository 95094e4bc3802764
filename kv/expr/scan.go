package expr

import (
	"encoding/binary"
	"math/bits"
)

// The functions in this file find values in a JSON document without validating it. They take and return byte
// offsets. If the document is not valid JSON, the offsets are meaningless, but still within its bounds.

const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// special searches the first eight bytes of b for a quote, a backslash or a control character. It returns a
// little-endian mask with one byte per input byte. The lowest byte whose high bit is set marks the first match.
// All other bits of the mask are meaningless.
func special(b []byte) uint64 {
	word := binary.LittleEndian.Uint64(b)
	// Flipping bit 1 maps the quote to 0x20, directly after the control characters.
	return (((word ^ 2*lowBits) - 0x21*lowBits) | ((word ^ '\\'*lowBits) - lowBits)) &^ word
}

// at returns the byte at offset i, or 0 if i is out of range.
func at(doc []byte, i int) byte {
	if uint(i) < uint(len(doc)) {
		return doc[i]
	}
	return 0
}

func skipSpace(doc []byte, i int) int {
	for i < len(doc) && doc[i] <= ' ' && (doc[i] == ' ' || doc[i] == '\n' || doc[i] == '\t' || doc[i] == '\r') {
		i++
	}
	return i
}

// skipPlain returns the offset of the next quote, backslash or control character.
func skipPlain(doc []byte, i int) int {
	const stride = 32 // bytes tested per iteration once a string has proved to be long
	for long := i + stride/2; i+8 <= len(doc); {
		if marks := special(doc[i:i+8:i+8]) & highBits; marks != 0 {
			return i + bits.TrailingZeros64(marks)>>3
		}
		i += 8
		if i != long {
			continue
		}
		for ; i+stride <= len(doc); i += stride {
			b := doc[i : i+stride : i+stride]
			if (special(b)|special(b[8:])|special(b[16:])|special(b[24:]))&highBits != 0 {
				break
			}
		}
	}
	for i < len(doc) && doc[i] != '"' && doc[i] != '\\' && doc[i] >= ' ' {
		i++
	}
	return i
}

// closingQuote returns the offset of the closing quote of the string that starts at i, and whether the string
// contains escapes.
func closingQuote(doc []byte, i int) (end int, escaped bool) {
	for i = skipPlain(doc, i+1); i < len(doc); i = skipPlain(doc, i+2) {
		if doc[i] == '"' {
			return i, escaped
		}
		escaped = true
	}
	return len(doc), escaped
}

// skipValue returns the offset just after the value that starts at i.
func skipValue(doc []byte, i int) int {
	switch at(doc, i) {
	case '"':
		i, _ = closingQuote(doc, i)
		return min(i+1, len(doc))
	case '{', '[':
		return skipContainer(doc, i)
	}
	for i < len(doc) && doc[i] > ' ' && doc[i] != ',' && doc[i] != '}' && doc[i] != ']' {
		i++
	}
	return i
}

func skipContainer(doc []byte, i int) int {
	for depth := 0; i < len(doc); i++ {
		switch doc[i] {
		case '"':
			i, _ = closingQuote(doc, i)
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return len(doc)
}

// firstElement returns the offset of the first element of the array at i. found is false if the value is not
// an array, or is empty.
func firstElement(doc []byte, i int) (start int, found bool) {
	start = skipSpace(doc, i+1)
	return start, at(doc, i) == '[' && at(doc, start) != ']'
}

// nextEntry skips the value at i. It returns the offset of the next member or element. If there is none, it
// returns the offset of the closing bracket, and more is false.
func nextEntry(doc []byte, i int) (next int, more bool) { return entryAfter(doc, skipValue(doc, i)) }

// entryAfter is like nextEntry, but i is the end of the current value.
func entryAfter(doc []byte, i int) (next int, more bool) {
	i = skipSpace(doc, i)
	if at(doc, i) != ',' {
		return i, false
	}
	return skipSpace(doc, i+1), true
}

// findMember searches an object for the first member with the given name, starting at the member at offset i.
// It returns the offsets of the member and of its value. If there is no such member, it returns the offset of
// the closing brace and -1.
func findMember(doc []byte, i int, name string) (entry, start int) {
	for more := true; more && at(doc, i) == '"'; i, more = nextEntry(doc, start) {
		end, escaped := closingQuote(doc, i)
		start = skipSpace(doc, skipSpace(doc, end+1)+1)
		if start >= len(doc) {
			break
		}
		if raw := doc[i+1 : end]; !escaped && string(raw) == name || escaped && unescapesTo(raw, name) {
			return i, start
		}
	}
	return i, -1
}

// findElement is like findMember, but finds the nth array element, counting from the element at offset i.
func findElement(doc []byte, i, n int) (entry, start int) {
	for more := at(doc, i) != ']'; more; i, more = nextEntry(doc, i) {
		if n == 0 {
			return i, i
		}
		n--
	}
	return i, -1
}
