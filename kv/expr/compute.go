package expr

import (
	"bytes"
	"unicode/utf8"
)

// A computation evaluates terms. Each result is JSON, or nil if it is missing, and may share memory with the document.
type computation struct {
	row Row
	doc []byte // the row's value if that is JSON, and otherwise nil
	now instant
	// permanent is true if the record existed without an expiry before the update.
	permanent bool
}

// never is the result of $expires for a permanent record. It counts as missing, except that it is later than every
// time. Otherwise max($expires, t), which is meant to extend a lifetime, would make a permanent record expire.
const never = "never"

func isNever(json []byte) bool { return string(json) == never }

// isNull reports whether a result is missing, null or never.
func isNull(json []byte) bool { return json == nil || json[0] == 'n' }

func (c *computation) evaluate(t *term) ([]byte, Fault) {
	switch t.tag {
	case tagConstant:
		return t.constant, NoFault
	case tagPath:
		return c.read(&t.path)
	case tagNow:
		return c.now.json(), NoFault
	}
	left, fault := c.evaluate(&t.operands[0])
	if fault != NoFault || (t.tag == tagDefault && !isNull(left)) {
		return left, fault
	}
	right, fault := c.evaluate(&t.operands[1])
	switch {
	case fault != NoFault || t.tag == tagDefault:
		return right, fault
	case t.tag.chooses():
		return extreme(t.tag, left, right)
	case t.tag == tagLater && isNever(left):
		return left, NoFault
	case isNull(left) || isNull(right):
		return nil, NoFault
	case t.tag == tagLater:
		return later(left, numberOf(right))
	}
	return calculate(t.tag, numberOf(left), numberOf(right))
}

func (c *computation) read(p *path) ([]byte, Fault) {
	switch {
	case p.function == noFunction && p.root == rootValue:
		return c.member(p), NoFault
	case p.isExpiry() && c.permanent:
		return []byte(never), NoFault
	}
	plain := *p
	plain.function = noFunction
	source := plain.read(&c.row, c.doc, nil)
	switch v := p.function.apply(source, nil); {
	case v.kind == kindText && !utf8.Valid(v.data):
		return nil, NotText
	case v.kind == kindText:
		return appendQuoted(nil, string(v.data)), NoFault
	case p.function == functionNoCase:
		return c.member(p), NoFault
	case v.kind == kindNumber:
		return v.appendDecimal(nil), NoFault
	case p.function.isTime() && source.kind > kindNull:
		return nil, NotTime
	}
	return nil, NoFault
}

// member returns the bytes that the steps of p select in the document.
func (c *computation) member(p *path) []byte {
	start := skipSpace(c.doc, 0)
	for _, s := range p.steps {
		_, start = s.find(c.doc, start)
	}
	if start < 0 {
		return nil
	}
	return c.doc[start:skipValue(c.doc, start)]
}

// extreme returns the smaller or the larger operand, and the left one on a tie. It ignores a missing or null operand.
func extreme(g tag, left, right []byte) ([]byte, Fault) {
	switch {
	case (isNever(left) || isNever(right)) && (g == tagMax || (isNull(left) && isNull(right))):
		return []byte(never), NoFault
	case isNull(left) && isNull(right):
		return nil, NoFault
	case isNull(left):
		left = right
	case isNull(right):
		right = left
	}
	a, b := valueAt(left, 0, nil), valueAt(right, 0, nil)
	if a.kind != b.kind || !a.kind.ordered() {
		return nil, NotComparable
	}
	order := compare(a, b)
	x, leftIsTime := parseTimestamp(a.data)
	y, rightIsTime := parseTimestamp(b.data)
	if leftIsTime && rightIsTime {
		order = x.compare(y)
	}
	if (g == tagMin && order > 0) || (g == tagMax && order < 0) {
		return right, NoFault
	}
	return left, NoFault
}

// timeOfJSON parses a JSON string that holds a timestamp or a date.
func timeOfJSON(json []byte) (t instant, ok bool) {
	if !bytes.HasPrefix(json, []byte{'"'}) {
		return t, false
	}
	return parseTime(valueAt(json, 0, nil).data)
}

func (t instant) json() []byte { return append(t.appendText([]byte{'"'}), '"') }

// later adds seconds to a time, after truncating them toward zero to nanoseconds.
func later(time []byte, seconds value) ([]byte, Fault) {
	const nanosPerSecond, decimals, maxExponent = 1e9, 9, 11 // the valid years have fewer than 10^12 seconds
	t, ok := timeOfJSON(time)
	switch {
	case !ok:
		return nil, NotTime
	case seconds.kind != kindNumber:
		return nil, NotNumber
	case !seconds.inRange() || seconds.exponent > maxExponent:
		return nil, OutOfRange
	}
	var whole, nanos int64
	rest := seconds.data
	for place := max(seconds.exponent, 0); place >= -decimals; place-- {
		var digit byte
		if place <= seconds.exponent {
			digit, rest = nextDigit(rest)
		}
		if place >= 0 {
			whole = 10*whole + int64(digit)
		} else {
			nanos = 10*nanos + int64(digit)
		}
	}
	// Borrow one second, so that the nanoseconds are never negative.
	nanos = int64(t.nanos) + int64(seconds.sign)*nanos + nanosPerSecond
	t = instant{t.seconds + int64(seconds.sign)*whole - 1 + nanos/nanosPerSecond, int32(nanos % nanosPerSecond)}
	if !t.valid() {
		return nil, OutOfRange
	}
	return t.json(), NoFault
}
