package expr

import (
	"bytes"
	"cmp"
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// maxWrittenExponent is the value to which larger exponents in a document are clamped. A clamped number is
// still outside the range of all constants.
const maxWrittenExponent = 999_999_999

var errNumberRange = fmt.Errorf("a number can have at most %d significant digits, and an exponent from -%d to %[2]d",
	MaxDigits, MaxExponent)

// numberOf parses a JSON number. It returns a missing value if text is not a number.
func numberOf(text []byte) value {
	if checkNumber(text, 0) != len(text) {
		return value{}
	}
	v := value{kind: kindNumber, sign: 1}
	if text[0] == '-' {
		v.sign, text = -1, text[1:]
	}
	point := checkDigits(text, 0)
	end := point
	if at(text, point) == '.' {
		end = checkDigits(text, point+1)
	}
	first, last := 0, end-1
	for first < end && text[first] <= '0' { // skip zeros and the decimal point
		first++
	}
	if first == end {
		return value{kind: kindNumber}
	}
	for text[last] <= '0' {
		last--
	}
	v.data, v.exponent = text[first:last+1], int32(point-first)+writtenExponent(text[end:])
	if first < point {
		v.exponent--
	}
	return v
}

// writtenExponent parses an exponent suffix such as e-7. The suffix may be empty.
func writtenExponent(suffix []byte) int32 {
	var n int64
	for _, c := range suffix {
		if isDigit(c) {
			n = min(n*10+int64(c-'0'), maxWrittenExponent)
		}
	}
	if at(suffix, 1) == '-' {
		n = -n
	}
	return int32(n)
}

// nextDigit returns the first digit of a number's data, and the remaining data. The digit is 0 if no data
// remains.
func nextDigit(data []byte) (digit byte, rest []byte) {
	if len(data) == 0 {
		return 0, nil
	}
	if data[0] == '.' {
		data = data[1:]
	}
	return data[0] - '0', data[1:]
}

func compareNumbers(a, b value) int {
	if a.sign != b.sign {
		return cmp.Compare(a.sign, b.sign)
	}
	order := cmp.Compare(a.exponent, b.exponent)
	x, y := a.data, b.data
	for order == 0 && len(x) > 0 && len(y) > 0 {
		var c, d byte
		c, x = nextDigit(x)
		d, y = nextDigit(y)
		order = cmp.Compare(c, d)
	}
	if order == 0 {
		order = cmp.Compare(len(x), len(y))
	}
	return order * int(a.sign)
}

func (v value) digitCount() int { return len(v.data) - bytes.Count(v.data, []byte{'.'}) }

func (v value) inRange() bool {
	short := len(v.data) <= MaxDigits || (len(v.data) == MaxDigits+1 && v.digitCount() == MaxDigits)
	return short && -MaxExponent <= v.exponent && v.exponent <= MaxExponent
}

// lastPlace returns the power of ten of the last significant digit.
func (v value) lastPlace() int { return int(v.exponent) - v.digitCount() + 1 }

// smallInteger returns v as an int64, if v is an integer small enough that the sum of any two such integers
// cannot overflow.
func (v value) smallInteger() (n int64, ok bool) {
	if v.exponent >= 18 || v.lastPlace() < 0 {
		return 0, false
	}
	rest := v.data
	for range v.exponent + 1 {
		var digit byte
		digit, rest = nextDigit(rest)
		n = n*10 + int64(digit)
	}
	return n * int64(v.sign), true
}

// wholeNumber is like smallInteger, for a value of any kind.
func (v value) wholeNumber() (n int64, ok bool) {
	if v.kind != kindNumber {
		return 0, false
	}
	return v.smallInteger()
}

// scaled returns v times 10^decimals. The product must be an integer.
func (v value) scaled(decimals int) *big.Int {
	n, _ := new(big.Int).SetString("0"+strings.Replace(string(v.data), ".", "", 1)+strings.Repeat("0", v.lastPlace()+decimals), 10)
	if v.sign < 0 {
		n.Neg(n)
	}
	return n
}

// appendSum appends a + b in plain decimal notation, without redundant zeros. It reports whether a, b and the
// sum are all in range.
func appendSum(dst []byte, a, b value) ([]byte, bool) {
	if x, ok := a.smallInteger(); ok {
		if y, ok := b.smallInteger(); ok {
			return strconv.AppendInt(dst, x+y, 10), true
		}
	}
	if !a.inRange() || !b.inRange() {
		return dst, false
	}
	sum := exactSum(a, b)
	return sum.appendDecimal(dst), sum.inRange()
}

func exactSum(a, b value) value {
	decimals := max(0, -a.lastPlace(), -b.lastPlace())
	return unscaled(new(big.Int).Add(a.scaled(decimals), b.scaled(decimals)), decimals)
}

// appendDecimal appends the number in plain decimal notation, without redundant zeros.
func (v value) appendDecimal(dst []byte) []byte {
	if v.sign < 0 {
		dst = append(dst, '-')
	}
	rest := v.data
	for place := max(v.exponent, 0); place >= 0 || len(rest) > 0; place-- {
		if place == -1 {
			dst = append(dst, '.')
		}
		var digit byte
		if place <= v.exponent {
			digit, rest = nextDigit(rest)
		}
		dst = append(dst, '0'+digit)
	}
	return dst
}

// unscaled is the inverse of value.scaled.
func unscaled(n *big.Int, decimals int) value {
	return numberOf(fmt.Appendf(nil, "%de%d", n, -decimals))
}
