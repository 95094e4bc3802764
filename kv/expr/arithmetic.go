package expr

import (
	"math/big"
	"strconv"
)

// minDigits is the least number of decimals, and of significant digits, to which a product or quotient is rounded.
const minDigits = 16

// calculate applies one of the four arithmetic operations to two numbers. It may use buf to store the result.
func calculate(g tag, a, b value, buf []byte) (value, Fault) {
	switch {
	case !a.inRange() || !b.inRange():
		return value{}, OutOfRange
	case g == tagDivide && b.sign == 0:
		return value{}, ZeroDivisor
	case g == tagSubtract:
		b.sign = -b.sign
	}
	result, ok := calculateInWords(g, a, b, buf)
	switch {
	case ok:
	case g.sums():
		result = exactSum(a, b)
	case g == tagMultiply:
		result = roundedQuotient(new(big.Int).Mul(a.digits(), b.digits()), big.NewInt(1), a.lastPlace()+b.lastPlace())
		result.sign *= a.sign * b.sign
	default:
		result = roundedQuotient(a.digits(), b.digits(), a.lastPlace()-b.lastPlace())
		result.sign *= a.sign * b.sign
	}
	if !result.inRange() {
		return value{}, OutOfRange
	}
	return result, NoFault
}

// calculateInWords is the fast path of calculate. It reports whether the result is exact, and fits in an int64.
func calculateInWords(g tag, a, b value, buf []byte) (value, bool) {
	if len(a.data) > maxFixedDigits || len(b.data) > maxFixedDigits {
		return value{}, false
	}
	x, xPlace := a.integer()
	y, yPlace := b.integer()
	switch {
	case g.sums():
		place := min(xPlace, yPlace)
		if int(max(a.exponent, b.exponent, 0))-place >= maxFixedDigits {
			return value{}, false
		}
		return decimalValue(x*powersOfTen[xPlace-place]+y*powersOfTen[yPlace-place], place, buf), true
	case g == tagMultiply:
		exact := len(a.data)+len(b.data) <= maxFixedDigits && xPlace+yPlace >= -minDigits
		return decimalValue(x*y, xPlace+yPlace, buf), exact
	}
	shift := maxFixedDigits - len(a.data)
	x *= powersOfTen[shift]
	quotient := decimalValue(x/y, xPlace-yPlace-shift, buf)
	return quotient, x%y == 0 && quotient.lastPlace() >= -minDigits
}

var powersOfTen = [maxFixedDigits + 1]int64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// integer returns n and place such that the number is n times 10^place. It can have at most maxFixedDigits digits.
func (v value) integer() (n int64, place int) {
	if v.sign == 0 {
		return 0, 0
	}
	place = int(v.exponent) + 1
	for _, c := range v.data {
		if c != '.' {
			n = n*10 + int64(c-'0')
			place--
		}
	}
	return n * int64(v.sign), place
}

// decimalValue returns n times 10^place. It stores the digits in buf.
func decimalValue(n int64, place int, buf []byte) value {
	v := value{kind: kindNumber, sign: 1}
	if n < 0 {
		v.sign = -1
	}
	return v.withDigits(strconv.AppendUint(buf, uint64(max(n, -n)), 10), place)
}

// withDigits returns the number that has the sign of v, and the given digits, of which the last stands for 10^place.
// The first digit may only be 0 if all are.
func (v value) withDigits(digits []byte, place int) value {
	v.exponent = int32(place + len(digits) - 1)
	for len(digits) > 0 && digits[len(digits)-1] == '0' {
		digits = digits[:len(digits)-1]
	}
	if v.data = digits; len(digits) == 0 {
		return value{kind: kindNumber}
	}
	return v
}

func absolute(v value) (value, Fault) {
	if !v.inRange() {
		return value{}, OutOfRange
	}
	v.sign *= v.sign
	return v, NoFault
}

// rounded rounds v half away from zero, to a number of decimals that may be negative. It stores the result in buf.
func rounded(v, decimals value, buf []byte) (value, Fault) {
	n, isInteger := decimals.smallInteger()
	if !isInteger || max(n, -n) > maxSumPlaces || !v.inRange() {
		return value{}, OutOfRange
	}
	kept := int(v.exponent) + 1 + int(n)
	switch {
	case kept >= v.digitCount():
		return v, NoFault
	case kept < 0:
		return value{kind: kindNumber}, NoFault
	}
	buf = append(buf, '0') // takes a carry
	digit, rest := nextDigit(v.data)
	for range kept {
		buf = append(buf, '0'+digit)
		digit, rest = nextDigit(rest)
	}
	if digit >= 5 {
		i := len(buf) - 1
		for ; buf[i] == '9'; i-- {
			buf[i] = '0'
		}
		buf[i]++
	}
	if buf[0] == '0' {
		buf = buf[1:]
	}
	if v = v.withDigits(buf, int(-n)); !v.inRange() {
		return value{}, OutOfRange
	}
	return v, NoFault
}

// toInteger rounds v down if the direction is -1, and up if it is 1.
func toInteger(v value, direction int64, buf []byte) (value, Fault) {
	nearest, fault := rounded(v, value{kind: kindNumber}, buf)
	if fault != NoFault || int64(compareNumbers(nearest, v)) != -direction {
		return nearest, fault
	}
	return calculate(tagAdd, nearest, decimalValue(direction, 0, nil), nil)
}

// remainder returns what is left of a after subtracting whole multiples of b. It has the sign of a.
func remainder(a, b value) (value, Fault) {
	switch {
	case !a.inRange() || !b.inRange():
		return value{}, OutOfRange
	case b.sign == 0:
		return value{}, ZeroDivisor
	}
	decimals := max(0, -a.lastPlace(), -b.lastPlace())
	return unscaled(new(big.Int).Rem(a.scaled(decimals), b.scaled(decimals)), decimals), NoFault
}

// digits returns the significant digits of a number as an integer without a sign.
func (v value) digits() *big.Int {
	v.sign = 1
	return v.scaled(-v.lastPlace())
}

// roundedQuotient returns n/d times 10^shift, with a half rounded up; see minDigits. Neither n nor d may be negative.
func roundedQuotient(n, d *big.Int, shift int) value {
	exponent := len(n.String()) - len(d.String()) // of the first digit of n/d, or one too high
	if x, y := shifted(n, d, -exponent); x.Cmp(y) < 0 {
		exponent--
	}
	decimals := max(minDigits, minDigits-1-(exponent+shift))
	n, d = shifted(n, d, shift+decimals)
	quotient, rest := new(big.Int).QuoRem(n, d, new(big.Int))
	if rest.Lsh(rest, 1).Cmp(d) >= 0 {
		quotient.Add(quotient, big.NewInt(1))
	}
	return unscaled(quotient, decimals)
}

// shifted returns the numerator and the denominator of n/d times 10^places.
func shifted(n, d *big.Int, places int) (numerator, denominator *big.Int) {
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(places, -places))), nil)
	if places < 0 {
		return n, power.Mul(power, d)
	}
	return power.Mul(power, n), d
}
