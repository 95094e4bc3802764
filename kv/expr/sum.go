package expr

import "math/big"

const (
	// maxSumPlaces bounds the places of any sum on each side of the point, with room for 2^64 terms.
	maxSumPlaces = MaxExponent + MaxDigits
	// meanDecimals is the least number of decimals, and of significant digits, to which a mean is rounded.
	meanDecimals = 16
)

// Sum adds numbers exactly, so the result does not depend on their order. The zero Sum is 0. It must not be copied.
type Sum struct {
	scaled   big.Int // the sum times 10^decimals
	decimals int
}

// Add adds a value, if it is a number within MaxDigits and MaxExponent, and reports whether it is.
func (s *Sum) Add(x Value) bool { return x.IsNumber() && x.v.inRange() && s.Merge(x) }

// Merge adds the Value of another Sum, and reports whether x can be one.
func (s *Sum) Merge(x Value) bool {
	decimals := -x.v.lastPlace()
	if !x.IsNumber() || x.v.exponent > maxSumPlaces || decimals > maxSumPlaces {
		return false
	}
	if decimals > s.decimals {
		s.scaled.Mul(&s.scaled, powerOfTen(decimals-s.decimals))
		s.decimals = decimals
	}
	shifted := x.v
	shifted.exponent += int32(s.decimals)
	if n, ok := shifted.smallInteger(); ok {
		s.scaled.Add(&s.scaled, big.NewInt(n))
	} else {
		s.scaled.Add(&s.scaled, x.v.scaled(s.decimals))
	}
	return true
}

// Len returns about how many bytes the encoded sum takes.
func (s *Sum) Len() int { return s.scaled.BitLen() / 3 }

// Value returns the sum.
func (s *Sum) Value() Value { return Value{unscaled(&s.scaled, s.decimals)} }

// Mean returns the sum divided by a positive count. Halves are rounded away from zero.
func (s *Sum) Mean(count int64) Value {
	divisor := powerOfTen(s.decimals)
	mean := new(big.Rat).SetFrac(&s.scaled, divisor.Mul(divisor, big.NewInt(count)))
	leadingZeros := max(0, Integer(count).v.exponent-s.Value().v.exponent)
	return Value{numberOf([]byte(mean.FloatString(meanDecimals + int(leadingZeros))))}
}

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
