package expr

import "math/big"

// minDigits is the least number of decimals, and of significant digits, to which a product or quotient is rounded.
const minDigits = 16

// calculate applies one of the four arithmetic operations, and returns the result in plain decimal notation.
func calculate(g tag, a, b value) ([]byte, Fault) {
	switch {
	case a.kind != kindNumber || b.kind != kindNumber:
		return nil, NotNumber
	case !a.inRange() || !b.inRange():
		return nil, OutOfRange
	case g == tagDivide && b.sign == 0:
		return nil, ZeroDivisor
	case g == tagSubtract:
		b.sign = -b.sign
	}
	if g.sums() {
		sum, ok := appendSum(nil, a, b)
		if !ok {
			return nil, OutOfRange
		}
		return sum, NoFault
	}
	var result value
	if g == tagMultiply {
		result = roundedQuotient(new(big.Int).Mul(a.digits(), b.digits()), big.NewInt(1), a.lastPlace()+b.lastPlace())
	} else {
		result = roundedQuotient(a.digits(), b.digits(), a.lastPlace()-b.lastPlace())
	}
	result.sign *= a.sign * b.sign
	if !result.inRange() {
		return nil, OutOfRange
	}
	return result.appendDecimal(nil), NoFault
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
