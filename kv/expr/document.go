package expr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// Document reads paths of a row, and checks only once whether the row is JSON. A Value that it returns is valid until
// it returns the next.
type Document struct {
	row     Row
	checked bool
	doc     []byte
	buf     textBuffer

	compiled *compiledPaths // nil without CompilePaths
}

// Reset turns to another row.
func (d *Document) Reset(r Row) {
	d.row = r
	d.checked, d.doc = false, nil
}

// json returns the row's value, or nil if that is not JSON.
func (d *Document) json() []byte {
	if !d.checked {
		d.check()
	}
	return d.doc
}

func (d *Document) check() {
	var valid bool
	if d.compiled == nil {
		valid = isJSON(d.row.Value, MaxNesting)
	} else {
		d.compiled.reset(d.row.Value)
		valid = d.compiled.valid()
	}
	if valid && !d.row.Absent {
		d.doc = d.row.Value
	}
	d.checked = true
}

// Value returns the value of the ith path, which has no [*]. $value is a number if it is spelled as one.
func (d *Document) Value(p *Paths, i int) Value {
	one := &p.list[i]
	if len(one.steps) == 0 {
		return Value{one.read(&d.row, nil, d.buf[:0]).as(kindNumber)}
	}
	if field := d.fieldOf(p, i); field != 0 && d.json() != nil {
		return Value{one.function.applyAt(d.doc, d.compiled.start(field), d.buf[:0])}
	}
	start := d.find(one.steps[0])
	for _, s := range one.steps[1:] {
		_, start = s.find(d.doc, start)
	}
	return Value{one.function.applyAt(d.doc, start, d.buf[:0])}
}

// find returns the start of the value to which the first step of a path leads, or -1. If an object has yet to be
// checked, one pass does both.
func (d *Document) find(s step) (start int) {
	text := d.row.Value
	if d.checked || d.compiled != nil || d.row.Absent || s.index != byName || at(text, 0) != '{' {
		_, start = s.find(d.json(), skipSpace(text, 0))
		return start
	}
	d.checked = true
	end, start := checkObject(text, 0, MaxNesting, s.name)
	if end < 0 || skipSpace(text, end) != len(text) {
		return -1
	}
	d.doc = text
	return start
}

// Each hands the values of the ith path to yield, until that returns false. Missing values are left out.
func (d *Document) Each(p *Paths, i int, yield func(Value) bool) {
	if p.list[i].wildcards() > 0 {
		p.list[i].each(d.json(), d.buf[:0], func(v value) bool { return yield(Value{v}) })
		return
	}
	found := d.Value(p, i)
	if found.v.kind != kindMissing {
		yield(found)
	}
}

// Extract returns the JSON at the ith path, or nil if it is missing. A field keeps its spelling. A path with [*] gives
// an array of its values, and is missing if it has none.
func Extract(p *Paths, i int, r Row) []byte {
	var d Document
	d.Reset(r)
	var found [][]byte
	one := &p.list[i]
	if one.function == noFunction && one.root == rootValue && d.json() != nil {
		eachStart(d.doc, skipSpace(d.doc, 0), one.steps, func(start, _ int) bool {
			found = append(found, d.doc[start:skipValue(d.doc, start)])
			return true
		})
	} else {
		d.Each(p, i, func(v Value) bool {
			found = append(found, v.JSON())
			return true
		})
	}
	switch {
	case found == nil:
		return nil
	case one.wildcards() == 0:
		return bytes.Clone(found[0])
	}
	return fmt.Appendf(nil, "[%s]", bytes.Join(found, []byte{','}))
}

// Value is what a path leads to, for ordering, grouping and adding up. The zero Value is missing.
type Value struct{ v value }

// Integer returns a whole number as a Value.
func Integer(n int64) Value { return Value{numberOf(strconv.AppendInt(nil, n, 10))} }

// IsNull reports whether the value is null or missing.
func (x Value) IsNull() bool { return x.v.kind <= kindNull }

// IsNumber reports whether the value is a number.
func (x Value) IsNumber() bool { return x.v.kind == kindNumber }

// IsText reports whether the value is a text.
func (x Value) IsText() bool { return x.v.kind == kindText }

// Compare orders values as index keys do, but by all of their bytes.
func (x Value) Compare(y Value) int { return compare(x.v, y.v) }

// Len returns the bytes that a Clone of a number or text holds.
func (x Value) Len() int { return len(x.v.data) }

// Clone returns a number or text that does not alias its document.
func (x Value) Clone() Value {
	x.v.data = bytes.Clone(x.v.data)
	return x
}

// AppendKey appends the value as index keys have it.
func (x Value) AppendKey(dst []byte) []byte { return x.v.appendKey(dst) }

// AppendEncoded appends the type, and then the bytes of a text or the JSON of anything else. Equal values have equal
// encodings, and a missing value has the encoding of null.
func (x Value) AppendEncoded(dst []byte) []byte {
	v := x.v
	v.kind = max(v.kind, kindNull)
	dst = append(dst, byte(v.kind))
	switch v.kind {
	case kindText:
		return append(dst, v.data...)
	case kindNumber:
		return v.appendCanonical(dst)
	case kindArray, kindObject:
		out := bytes.NewBuffer(dst)
		_ = json.Compact(out, v.data[:skipValue(v.data, 0)]) // Values come only from valid JSON
		return out.Bytes()
	}
	return append(dst, words[v.kind]...)
}

// DecodeValue reads the result of AppendEncoded, and aliases it.
func DecodeValue(encoded []byte) (x Value, ok bool) {
	if len(encoded) == 0 {
		return x, false
	}
	k, source := kind(encoded[0]), encoded[1:]
	if k == kindText {
		return Value{textOf(source)}, true
	}
	if checkValue(source, 0, MaxNesting) != len(source) {
		return x, false
	}
	x.v = valueAt(source, 0, nil)
	return x, x.v.kind == k
}

// JSON returns the value as JSON. A byte of a text that is not UTF-8 becomes four characters, such as \xff.
func (x Value) JSON() []byte {
	if !x.IsText() {
		return x.AppendEncoded(nil)[1:]
	}
	var text []byte
	for rest := x.v.data; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			text = fmt.Appendf(text, `\x%02x`, rest[0])
		} else {
			text = append(text, rest[:size]...)
		}
		rest = rest[size:]
	}
	return appendQuoted(nil, string(text))
}

// maxPlainExponent bounds the numbers that appendCanonical writes without an exponent.
const maxPlainExponent = 40

// appendCanonical appends the one spelling that all equal numbers share.
func (v value) appendCanonical(dst []byte) []byte {
	exponent := v.exponent
	if -maxPlainExponent <= exponent && exponent <= maxPlainExponent {
		return v.appendDecimal(dst)
	}
	v.exponent = 0
	return strconv.AppendInt(append(v.appendDecimal(dst), 'e'), int64(exponent), 10)
}
