package expr

import (
	"bytes"
	"cmp"
)

// kind is the type of a value. The numbers up to kindObject are stored in encoded constants and index keys,
// and must not change.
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
	// kindWhole is the kind of $value, which is converted to the kind of the value that it is compared with;
	// see value.as.
	kindWhole
)

// words holds the JSON literal of each kind that has only one possible value.
var words = [kindWhole + 1]string{kindNull: "null", kindFalse: "false", kindTrue: "true"}

// value is the result of evaluating a path. It shares memory with the record.
type value struct {
	// data depends on the kind. For a string, it is the string's bytes. For a number, it is the significant
	// digits, possibly with a decimal point among them. For an array or object, it is the rest of the document.
	data     []byte
	exponent int32 // the decimal exponent of a number's first digit
	sign     int8  // the sign of a number: -1, 0 or 1
	kind     kind
}

// valueAt parses the value at offset i. If i is -1, the value is missing. A string that contains escapes is
// unescaped into buf.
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

// The as method gives a type to a record's raw value, which is the result of the path $value. If the wanted kind
// is a number, true, false or null, and the raw bytes have that syntax, the result has the wanted kind.
// Otherwise the result is a string. Any other value is returned unchanged.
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

// compare compares two scalars, first by kind and then by value.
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

// A constant is a literal in an expression, or the value of a parameter.
type constant struct {
	value
	source []byte // the bytes of a string, or the JSON of any other value
}

func textConstant(text []byte) constant { return constant{textOf(text), text} }

// jsonConstant returns the constant for source, which must be valid JSON without surrounding whitespace.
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
