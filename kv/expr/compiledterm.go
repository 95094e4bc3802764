package expr

import (
	"bytes"
	"math/bits"
	"strconv"
)

// A compiled sum computes terms such as qty * price in int64 arithmetic. It leaves to the evaluator every record for
// which that would not be exact, or whose operands are not short, plain numbers.

// A fixed is the number n divided by 10^decimals.
type fixed struct {
	n        int64
	decimals int
}

const fixedLimit = 1e18 // 10^maxFixedDigits

// fixedAt parses the number at offset i of a valid JSON document. It fails for any other value, and for a number with
// an exponent or more than maxFixedDigits digits.
func fixedAt(doc []byte, i int) (x fixed, ok bool) {
	negative := at(doc, i) == '-'
	if negative {
		i++
	}
	digits, point := 0, -1
	for ; uint(i) < uint(len(doc)); i++ {
		if c := doc[i]; isDigit(c) {
			x.n = x.n*10 + int64(c-'0')
			digits++
		} else if c == '.' {
			point = digits
		} else {
			break
		}
	}
	if point >= 0 {
		x.decimals = digits - point
	}
	if negative {
		x.n = -x.n
	}
	return x, digits > 0 && digits <= maxFixedDigits && at(doc, i)|0x20 != 'e'
}

// productOf returns a times b, and reports whether that has at most maxFixedDigits digits.
func productOf(a, b int64) (int64, bool) {
	high, low := bits.Mul64(uint64(max(a, -a)), uint64(max(b, -b)))
	return a * b, high == 0 && low < fixedLimit
}

// trimmed removes trailing zeros after the given decimal place.
func (x fixed) trimmed(decimals int) fixed {
	for x.decimals > decimals && x.n%10 == 0 {
		x = fixed{x.n / 10, x.decimals - 1}
	}
	return x
}

// scaled returns x times 10^decimals. It fails if x has more decimals, or the result more than maxFixedDigits digits.
func (x fixed) scaled(decimals int) (int64, bool) {
	if decimals < x.decimals || decimals >= maxFixedDigits {
		return 0, false
	}
	return productOf(x.n, powersOfTen[decimals-x.decimals])
}

// quotient returns x divided by a positive number below fixedLimit/10, rounded half away from zero.
func (x fixed) quotient(divisor int64, decimals int) value {
	v, n := value{kind: kindNumber, sign: 1}, x.n
	if n < 0 {
		v.sign, n = -1, -n
	}
	digits := strconv.AppendInt(make([]byte, 0, 2*maxFixedDigits), n/divisor, 10)
	for n %= divisor; n != 0 && x.decimals <= decimals; x.decimals++ { // one further digit decides the rounding
		digits = append(digits, '0'+byte(n*10/divisor))
		n = n * 10 % divisor
	}
	var buf [maxFixedDigits]byte
	v = v.withDigits(bytes.TrimLeft(digits, "0"), -x.decimals)
	v, _ = rounded(v, decimalValue(int64(decimals), 0, buf[:0]), nil)
	return v
}

// A fixedTerm is a term of +, - and * whose operands are compiled paths and constants.
type fixedTerm struct {
	tag         tag
	field       int // of tagPath
	constant    fixed
	left, right *fixedTerm
}

// compileFixed returns nil if t is not such a term.
func compileFixed(t *term, tree *fieldTree) *fixedTerm {
	out, ok := &fixedTerm{tag: t.tag}, false
	switch {
	case t.tag == tagConstant:
		out.constant, ok = fixedAt(t.literal.appendJSON(nil), 0)
	case t.tag == tagPath && t.path.function == noFunction:
		var rest []step
		out.field, rest = tree.add(t.path.steps)
		ok = out.field != 0 && len(rest) == 0
	case t.tag.sums() || t.tag == tagMultiply:
		out.left, out.right = compileFixed(&t.operands[0], tree), compileFixed(&t.operands[1], tree)
		ok = out.left != nil && out.right != nil
	}
	if !ok {
		return nil
	}
	return out
}

// compute evaluates t for the document of l, which must be valid.
func (t *fixedTerm) compute(l *locator) (_ fixed, exact bool) {
	switch t.tag {
	case tagConstant:
		return t.constant, true
	case tagPath:
		return fixedAt(l.doc, l.start(t.field))
	}
	a, leftExact := t.left.compute(l)
	b, rightExact := t.right.compute(l)
	if !leftExact || !rightExact {
		return fixed{}, false
	}
	if t.tag == tagMultiply {
		n, fits := productOf(a.n, b.n)
		return fixed{n, a.decimals + b.decimals}, fits && a.decimals+b.decimals <= minDigits
	}
	decimals := max(a.decimals, b.decimals)
	x, leftFits := a.scaled(decimals)
	y, rightFits := b.scaled(decimals)
	if t.tag == tagSubtract {
		y = -y
	}
	return fixed{x + y, decimals}, leftFits && rightFits
}
