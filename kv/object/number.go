package object

import (
	"bytes"
	"math/big"
	"regexp"
	"strconv"
)

// add implements AddInteger and AddFloat. The record keeps its expiry.
func (r *run) add(op *Op) Fault {
	name, operand, _ := op.Args.two()
	rec, found, f := r.counter(op, name)
	if f != None {
		return f
	}
	if !found {
		rec.Value = []byte("0")
	}
	var text []byte
	if op.Code == AddFloat {
		text, f = addFloats(rec.Value, operand)
		r.out.text(text)
	} else {
		var sum int64
		sum, f = addIntegers(rec.Value, op.Number)
		text = strconv.AppendInt(nil, sum, 10)
		r.out.integer(sum)
	}
	switch {
	case f != None:
		return f
	case len(text) > r.MaxValue:
		return TooLarge
	case !r.mayWrite(r.cost(name, len(text))):
		return TooMuch
	}
	r.store.Put(name, text, rec.Expiry)
	return None
}

// counter returns the record that op increments. If the record does not exist, rec holds the expiry for the
// new record.
func (r *run) counter(op *Op, name []byte) (rec Record, found bool, f Fault) {
	if len(name) == 0 && !op.has(OfField) {
		rec, t := r.str()
		switch t {
		case Fields:
			f = WrongType
		case Absent:
			rec.OwnMS = r.defaultMS()
		}
		return rec, t == String, f
	}
	if len(name) == 0 || r.KeyLen == 0 {
		return rec, false, Unnamed
	}
	if rec, found = r.field(name); !found {
		rec.KeyMS, f = r.fieldsHead()
	}
	return rec, found, f
}

func addIntegers(text []byte, delta int64) (int64, Fault) {
	n, ok := ParseInteger(text)
	if !ok {
		return 0, NotInteger
	}
	sum := n + delta
	if (sum > n) != (delta > 0) {
		return 0, Overflow
	}
	return sum, None
}

// ParseInteger parses an integer in canonical decimal form. It rejects a plus sign, leading zeros and
// whitespace.
func ParseInteger(text []byte) (int64, bool) {
	const longest = len("-9223372036854775808")
	digits := bytes.TrimPrefix(text, []byte("-"))
	if len(digits) == 0 || len(text) > longest || digits[0] == '+' || digits[0] == '0' && len(text) > 1 {
		return 0, false
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	return n, err == nil
}

// Floating-point increments emulate the x86 80-bit format, because its rounding is visible to clients in the
// results. Package big produces the same result on every machine.
const (
	floatBits   = 64
	floatMaxExp = 16384  // values are less than 2^floatMaxExp
	floatMinExp = -16444 // values are at least 2^(floatMinExp-1)
	floatDigits = 17     // digits after the decimal point
	floatMaxLen = 5119
)

var (
	// floatSyntax matches C's floating-point syntax. The exponent is limited to five digits, which covers the
	// format's range and bounds the work.
	floatSyntax = regexp.MustCompile(`^(?i)[+-]?((\d+\.?\d*|\.\d+)(e[+-]?0*\d{1,5})?|0x([\da-f]+\.?[\da-f]*|\.[\da-f]+)(p[+-]?0*\d{1,5})?)$`)
	infinity    = regexp.MustCompile(`^(?i)[+-]?inf(inity)?$`)
)

// ParseFloat parses an operand of AddFloat, which may be infinite. It returns nil if text is not a valid
// number.
func ParseFloat(text []byte) *big.Float {
	if len(text) > floatMaxLen {
		return nil
	}
	f := new(big.Float).SetPrec(floatBits)
	if infinity.Match(text) {
		return f.SetInf(text[0] == '-')
	}
	if !floatSyntax.Match(text) {
		return nil
	}
	exact, ok := new(big.Rat).SetString(string(text))
	if !ok {
		return nil
	}
	if exp := f.SetRat(exact).MantExp(nil); exp > floatMaxExp || exp < floatMinExp {
		return nil
	}
	return f
}

func addFloats(a, b []byte) ([]byte, Fault) {
	x, y := ParseFloat(a), ParseFloat(b)
	switch {
	case x == nil || y == nil:
		return nil, NotFloat
	case x.IsInf() || y.IsInf() || x.Add(x, y).MantExp(nil) > floatMaxExp:
		return nil, Overflow
	}
	text := bytes.TrimSuffix(bytes.TrimRight(x.Append(nil, 'f', floatDigits), "0"), []byte("."))
	if string(text) == "-0" {
		text = text[1:]
	}
	return text, None
}
