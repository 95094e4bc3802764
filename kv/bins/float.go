package bins

import (
	"math"
	"math/big"
)

// The functions of package math differ in the last bits from machine to machine: some are
// in assembly, and some machines round a*b+c once instead of twice. What is replicated
// must not differ, so these compute with more bits than they return, by integers.

// precise is the number of mantissa bits in intermediate results, against 53 in a float64. The
// margin absorbs the rounding errors of the series and of repeated squaring.
const precise = 192

func newFloat(f float64) *big.Float { return new(big.Float).SetPrec(precise).SetFloat64(f) }

// logarithm is the natural one.
func logarithm(f float64) float64 {
	if !(f > 0) || math.IsInf(f, 1) {
		return math.Log(f) // no number, or an infinite one, everywhere
	}
	result, _ := preciseLog(f).Float64()
	return result
}

// preciseLog is for positive finite numbers. A number is m·2^e, with m about 1, and so
// ln f = ln m + e·ln 2.
func preciseLog(f float64) *big.Float {
	m, e := math.Frexp(f)
	if m < math.Sqrt2/2 {
		m, e = 2*m, e-1
	}
	sum := twiceArtanh(new(big.Float).Quo(new(big.Float).Sub(newFloat(m), newFloat(1)), new(big.Float).Add(newFloat(m), newFloat(1))))
	return sum.Add(sum, new(big.Float).Mul(newFloat(float64(e)), ln2))
}

// twiceArtanh is ln((1+z)/(1-z)) = 2·(z + z³/3 + z⁵/5 + …), for small z.
func twiceArtanh(z *big.Float) *big.Float {
	square := new(big.Float).Mul(z, z)
	sum, power, term := newFloat(0), newFloat(0).Set(z), newFloat(0)
	for n := 1.0; power.Sign() != 0 && power.MantExp(nil) > z.MantExp(nil)-precise; n += 2 {
		sum.Add(sum, term.Quo(power, newFloat(n)))
		power.Mul(power, square)
	}
	return sum.Add(sum, sum)
}

var ln2 = twiceArtanh(new(big.Float).Quo(newFloat(1), newFloat(3)))

// power is x to the y.
func power(x, y float64) float64 {
	fraction := y != math.Trunc(y)
	// x-x differs from 0 exactly for NaN and the infinities.
	if x == 0 || x == 1 || y == 0 || x-x != 0 || y-y != 0 || x < 0 && fraction {
		return math.Pow(x, y) // cases with a rule of their own: nothing is computed
	}
	exponent := new(big.Float).Mul(newFloat(y), preciseLog(math.Abs(x)))
	result := exponential(exponent)
	if x < 0 && math.Mod(y, 2) != 0 {
		return -result
	}
	return result
}

// exponential is e to the x. With x = k·ln 2 + r, it is e^r·2^k; and e^r is that of r/2^8,
// squared eight times.
func exponential(x *big.Float) float64 {
	const halvings = 8
	whole, _ := new(big.Float).Quo(x, ln2).Float64()
	if math.Abs(whole) > 2000 { // far beyond what a float can be
		return math.Exp(math.Copysign(2000, whole))
	}
	k := math.Round(whole)
	r := new(big.Float).Sub(x, new(big.Float).Mul(newFloat(k), ln2))
	r.SetMantExp(r, -halvings)
	sum, term := newFloat(1), newFloat(1)
	for n := 1.0; term.Sign() != 0 && term.MantExp(nil) > -precise; n++ {
		term.Quo(term.Mul(term, r), newFloat(n))
		sum.Add(sum, term)
	}
	for range halvings {
		sum.Mul(sum, sum)
	}
	result, _ := sum.SetMantExp(sum, int(k)).Float64()
	return result
}
