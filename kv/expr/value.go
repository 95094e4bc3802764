package expr

import (
	"bytes"
	"cmp"
)

// kind is the type of a value. The numbers up to kindObject are stored, in constants and index keys.
type kind uint8

const (
	kindMissing kind = iota
	kindNull
	kindFalse
	kindTrue
	kindNumber
	kindText
	kindArray
	kindObject
	// kindWhole is $value, which takes the kind of what it is compared with; see as.
	kindWhole
)

// words are the kinds that have only one value.
var words = [kindWhole + 1]string{kindNull: "null", kindFalse: "false", kindTrue: "true"}

// value is what a path leads to. It aliases the record.
type value struct {
	// data is the bytes of a text; the significant digits of a number, which may have a point among them; or, for an
	// array or object, the rest of the document.
	data     []byte
	exponent int32 // the power of ten of a number's first digit
	sign     int8  // of a number: -1, 0 or 1
	kind     kind
}

// valueAt reads the value that starts at i, which is missing if i is -1. A text with escapes is appended to buf.
func valueAt(doc []byte, i int, buf []byte) value {
	switch at(doc, i) {
	case 0:
		return value{}
	case '"':
		end, escaped := closingQuote(doc, i)
		if escaped {
			return textOf(unescape(buf, doc[i+1:end]))
		}
		return textOf(doc[i+1 : end])
	case '[':
		return value{kind: kindArray, data: doc[i:]}
	case '{':
		return value{kind: kindObject, data: doc[i:]}
	case 'n':
		return value{kind: kindNull}
	case 'f':
		return value{kind: kindFalse}
	case 't':
		return value{kind: kindTrue}
	}
	return numberOf(doc[i:skipValue(doc, i)])
}

func textOf(b []byte) value { return value{kind: kindText, data: b} }

// as reads $value as a number, true, false or null if that is wanted and it is spelled so, and otherwise as a text.
// Other values stay as they are.
func (v value) as(wanted kind) value {
	if v.kind != kindWhole {
		return v
	}
	if wanted == kindNumber {
		if n := numberOf(v.data); n.kind == kindNumber {
			return n
		}
	}
	if len(v.data) > 0 && string(v.data) == words[wanted] {
		return value{kind: wanted}
	}
	return textOf(v.data)
}

func (k kind) scalar() bool { return kindNull <= k && k <= kindText }

func (k kind) ordered() bool { return k == kindNumber || k == kindText }

// compare orders scalars, first by their kinds.
func compare(a, b value) int {
	switch {
	case a.kind != b.kind:
		return cmp.Compare(a.kind, b.kind)
	case a.kind == kindNumber:
		return compareNumbers(a, b)
	}
	return bytes.Compare(a.data, b.data)
}

func equal(a, b value) bool { return a.kind.scalar() && compare(a, b) == 0 }

// constant is a value that an expression spells out, or takes from a parameter.
type constant struct {
	value
	source []byte // the bytes of a text, or the JSON of anything else
}

func textConstant(text []byte) constant { return constant{textOf(text), text} }

// jsonConstant takes valid JSON without space around it.
func jsonConstant(source []byte) constant {
	v := valueAt(source, 0, nil)
	if v.kind == kindText {
		return textConstant(v.data)
	}
	return constant{v, source}
}

func (c *constant) appendText(dst []byte) []byte {
	if c.kind == kindText {
		return appendQuoted(dst, string(c.source))
	}
	return append(dst, c.source...)
}
