package expr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// Document evaluates paths against a row, and validates the row's JSON only once. A returned Value is only
// valid until the Document returns the next Value.
type Document struct {
	row     Row
	checked bool
	doc     []byte
	buf     textBuffer

	compiled *compiledPaths // nil unless CompilePaths was called

	// The evaluator of computed terms is prepared for the row when the first of them is needed.
	evaluator *evaluator
	prepared  bool
	lists     []slotted
}

// slotted says where the slots of each term of a list begin.
type slotted struct {
	paths *Paths
	first []int32
}

// Reset makes d read from a new row.
func (d *Document) Reset(r Row) {
	d.row = r
	d.checked, d.doc = false, nil
	d.prepared = false
}

// json returns the row's value, or nil if the value is not valid JSON.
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

// Value returns the value of term number i of p, which must not contain the wildcard [*]. For the path $value, the
// record's whole value is treated as a number if it has the syntax of a number.
func (d *Document) Value(p *Paths, i int) Value {
	one := &p.list[i].path
	switch {
	case one.root == noRoot:
		return Value{d.compute(p, i).as(kindNumber)}
	case len(one.steps) == 0:
		return Value{one.read(&d.row, nil, d.buf[:0]).as(kindNumber)}
	}
	start := d.locate(p, i)
	return Value{one.function.applyAt(d.row.Former, d.doc, start, d.buf[:0])}
}

// Failed reports whether the latest value of the ith term of p is missing because an operand was unsuitable, as in a sum
// with a string or a division by zero.
func (d *Document) Failed(p *Paths, i int) bool {
	return p.list[i].tag != tagPath && d.prepared && d.evaluator.fault != NoFault
}

// evaluating returns the evaluator for the row.
func (d *Document) evaluating() *evaluator {
	if d.evaluator == nil {
		d.evaluator = new(evaluator)
	}
	if !d.prepared {
		d.evaluator.reset(d.row, d.json())
		d.prepared = true
	}
	return d.evaluator
}

// compute evaluates the ith term of p, for the elements that are being visited.
func (d *Document) compute(p *Paths, i int) *result {
	e := d.evaluating()
	e.fault = NoFault
	first := d.firstSlot(p, i)
	if list := d.compiledList(p); list != nil && e.doc != nil {
		e.locate(&d.compiled.locator, list.located[i], first)
	}
	return e.value(&p.list[i], first)
}

func (d *Document) firstSlot(p *Paths, i int) int32 {
	for _, list := range d.lists {
		if list.paths == p {
			return list.first[i]
		}
	}
	list, next := slotted{paths: p}, int32(len(d.evaluator.slots))
	for j := range p.list {
		list.first = append(list.first, next)
		next += p.list[j].size
	}
	d.evaluator.reserve(next)
	d.lists = append(d.lists, list)
	return list.first[i]
}

// locate returns the offset in d.doc of the field at the ith path of p, or -1 if there is none.
func (d *Document) locate(p *Paths, i int) (start int) {
	if field := d.fieldOf(p, i); field != 0 && d.json() != nil {
		return d.compiled.start(field)
	}
	steps := p.list[i].path.steps
	start = d.find(steps[0])
	for _, s := range steps[1:] {
		_, start = s.find(d.doc, start)
	}
	return start
}

// IsBucket reports whether p is a single path that rounds the time in one field, or in the sort key, to a unit.
func IsBucket(p *Paths) bool {
	if p.Len() != 1 || Multivalued(p) > 0 {
		return false
	}
	one := &p.list[0].path
	return one.function >= functionSecond && (len(one.steps) > 0 || one.root == rootSortKey)
}

// Bucket returns a number that determines the Value of p for a stored record, without formatting that time. It requires
// IsBucket.
func (d *Document) Bucket(p *Paths) int64 {
	one, source := &p.list[0].path, textOf(d.row.SortKey)
	if len(one.steps) > 0 {
		start := d.locate(p, 0)
		source = valueAt(d.doc, start, d.buf[:0])
	}
	if t := one.function.instantOf(source); t.valid() {
		return t.seconds
	}
	return noInstant.seconds - int64(len(infinityOf(source)))
}

// find returns the offset of the value that the first step of a path selects, or -1 if there is none. If the
// document is an object that has not been validated yet, find validates it in the same pass.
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

// Each calls yield for each value at the ith path of p, until yield returns false. It skips missing values.
func (d *Document) Each(p *Paths, i int, yield func(Value) bool) {
	switch t := &p.list[i]; {
	case t.depth > 0 && t.tag == tagPath:
		t.path.each(d.row.Former, d.json(), d.buf[:0], func(v value) bool { return yield(Value{v}) })
		return
	case t.depth > 0:
		d.evaluating().each(t.array, func() bool {
			v := d.compute(p, i).value
			return v.kind == kindMissing || yield(Value{v})
		}, nil)
		return
	}
	found := d.Value(p, i)
	if found.v.kind != kindMissing {
		yield(found)
	}
}

// Extract returns the JSON at the ith path of p, or nil if the path is missing. A field is returned exactly
// as it is written in the document. A path with [*] returns an array of its values, and counts as missing if
// there are none.
func Extract(p *Paths, i int, r Row) []byte {
	var d Document
	d.Reset(r)
	var found [][]byte
	one := &p.list[i].path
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
	case p.list[i].depth == 0:
		return bytes.Clone(found[0])
	}
	return fmt.Appendf(nil, "[%s]", bytes.Join(found, []byte{','}))
}

// Value is the result of evaluating a path. It is used for sorting, grouping and aggregation. The zero Value
// represents a missing value.
type Value struct{ v value }

// Integer returns n as a Value.
func Integer(n int64) Value { return IntegerIn(n, nil) }

// IntegerIn is like Integer, but stores the digits in the empty slice buf.
func IntegerIn(n int64, buf []byte) Value { return Value{decimalValue(n, 0, buf)} }

// IsNull reports whether the value is null or missing.
func (x Value) IsNull() bool { return x.v.kind <= kindNull }

// IsNumber reports whether the value is a number.
func (x Value) IsNumber() bool { return x.v.kind == kindNumber }

// IsText reports whether the value is a string.
func (x Value) IsText() bool { return x.v.kind == kindText }

// Compare compares two values as an order does: by type, and with each timestamp as its canonical text.
func (x Value) Compare(y Value) int { return compareInOrder(x.v, y.v) }

// CompareStrictly is like Compare, but orders different spellings of one instant by their text.
func (x Value) CompareStrictly(y Value) int {
	if x.IsText() && y.IsText() && beginsCanonically(x.v.data) && beginsCanonically(y.v.data) {
		if order := bytes.Compare(x.v.data[:wholeSecondsLen], y.v.data[:wholeSecondsLen]); order != 0 {
			return order
		}
	}
	order := compareInOrder(x.v, y.v)
	if order == 0 && x.IsText() {
		return bytes.Compare(x.v.data, y.v.data)
	}
	return order
}

const wholeSecondsLen = len("2031-03-02T10:00:00")

// beginsCanonically reports whether text has the usual shape of a time in UTC. If it is a timestamp at all, it then
// equals its canonical text up to the seconds. That excludes the hour 24 and leap seconds.
func beginsCanonically(text []byte) bool {
	end := wholeSecondsLen
	if at(text, end) == '.' {
		for end++; isDigit(at(text, end)); end++ {
		}
	}
	return end == len(text)-1 && text[end] == 'Z' && text[10] == 'T' && text[13] == ':' && text[16] == ':' &&
		(text[11] < '2' || text[12] < '4') && text[17] < '6'
}

// Len returns the number of bytes that Clone copies for a number or a string.
func (x Value) Len() int { return len(x.v.data) }

// Clone returns a copy of a number or a string that does not share memory with its document.
func (x Value) Clone() Value {
	x.v.data = bytes.Clone(x.v.data)
	return x
}

// AppendKey appends the index key encoding of the value.
func (x Value) AppendKey(dst []byte) []byte { return x.v.appendKey(dst) }

// AppendEncoded appends a type byte, followed by the raw bytes of a string or the JSON of any other value.
// Equal values have equal encodings. A missing value is encoded as null.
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
		// Compacting into dst would move every caller's buffer to the heap.
		var out bytes.Buffer
		_ = json.Compact(&out, v.data[:skipValue(v.data, 0)]) // a Value always comes from valid JSON
		return append(dst, out.Bytes()...)
	}
	return append(dst, words[v.kind]...)
}

// DecodeValue decodes the output of AppendEncoded. The result shares memory with encoded.
func DecodeValue(encoded []byte) (x Value, ok bool) {
	if len(encoded) == 0 {
		return x, false
	}
	k, source := kind(encoded[0]), encoded[1:]
	switch k {
	case kindText:
		return Value{textOf(source)}, true
	case kindNumber:
		x.v = numberOf(source)
		return x, x.v.kind == k
	case kindNull:
		return Value{value{kind: k}}, string(source) == words[k]
	}
	if checkValue(source, 0, MaxNesting) != len(source) {
		return x, false
	}
	x.v = valueAt(source, 0, nil)
	return x, x.v.kind == k
}

// JSON returns the value as JSON. In a string, each byte that is not valid UTF-8 is replaced with four
// characters, such as \xff.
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

// maxPlainExponent is the largest absolute exponent at which appendCanonical still writes a number in plain
// decimal notation.
const maxPlainExponent = 40

// appendCanonical appends the canonical form of a number, which is the same for all equal numbers.
func (v value) appendCanonical(dst []byte) []byte {
	exponent := v.exponent
	if -maxPlainExponent <= exponent && exponent <= maxPlainExponent {
		return v.appendDecimal(dst)
	}
	v.exponent = 0
	return strconv.AppendInt(append(v.appendDecimal(dst), 'e'), int64(exponent), 10)
}
