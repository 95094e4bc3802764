package expr

import (
	"strconv"
	"unicode/utf8"
)

// function is what is applied to the values of a path. The numbers are stored.
type function uint8

const (
	noFunction function = iota
	functionSize
	functionNoCase
	endOfFunctions
)

var functionNames = [endOfFunctions]string{"", "size", "nocase"}

// apply returns the function's result for a value. It may append to buf.
func (f function) apply(v value, buf []byte) value {
	switch {
	case f == functionSize:
		return sizeOf(v, buf)
	case f == functionNoCase && (v.kind == kindText || v.kind == kindWhole):
		return textOf(appendFolded(buf, v.data))
	}
	return v
}

// applyAt is valueAt followed by apply, each with one half of buf.
func (f function) applyAt(doc []byte, i int, buf []byte) value {
	if f == noFunction {
		return valueAt(doc, i, buf)
	}
	half := cap(buf) / 2
	return f.apply(valueAt(doc, i, buf[:0:half]), buf[half:half])
}

// sizeOf counts elements, members, the characters of a text, or the bytes of $value. Other values have no size.
func sizeOf(v value, buf []byte) value {
	n := 0
	switch v.kind {
	case kindWhole:
		n = len(v.data)
	case kindText:
		for _, c := range v.data {
			if utf8.RuneStart(c) {
				n++
			}
		}
	case kindArray:
		for i, more := firstElement(v.data, 0); more; i, more = nextEntry(v.data, i) {
			n++
		}
	case kindObject:
		for i, more := skipSpace(v.data, 1), true; more && at(v.data, i) == '"'; n++ {
			colon := skipSpace(v.data, skipValue(v.data, i))
			i, more = nextEntry(v.data, skipSpace(v.data, colon+1))
		}
	default:
		return value{}
	}
	return numberOf(strconv.AppendInt(buf, int64(n), 10))
}

// operand returns a constant as it is compared with the path: nocase applies to both sides.
func (p *path) operand(c constant) constant {
	if p.function == functionNoCase && c.kind == kindText {
		return textConstant(appendFolded(nil, c.data))
	}
	return c
}
