package expr

import (
	"math/big"
	"math/bits"
)

const (
	// maxSumPlaces is the maximum number of digits on either side of the decimal point in a sum. It is large
	// enough for 2^64 terms.
	maxSumPlaces = MaxExponent + MaxDigits
	// meanDecimals is the minimum number of decimal places, and of significant digits, to which a mean is
	// rounded.
	meanDecimals = 16
)

// Sum adds numbers with exact arithmetic, so the result does not depend on the order of the terms. The zero
// value is 0. A Sum must not be copied.
type Sum struct {
	// large + small equals the sum times 10^decimals. Most terms only need to update small.
	large    big.Int
	small    int64
	decimals int
}

// Add adds x if it is a number within MaxDigits and MaxExponent, and reports whether it did.
func (s *Sum) Add(x Value) bool {
	return x.IsNumber() && (s.addSmall(&x.v) || (x.v.inRange() && s.Merge(x)))
}

// addSmall is the fast path of Add. It adds v if that needs only int64 arithmetic and no additional decimal
// places, and reports whether it did.
func (s *Sum) addSmall(v *value) bool {
	places := int(v.exponent) + 1 + s.decimals
	if places > maxFixedDigits || v.exponent < -MaxExponent || !s.hasRoom() {
		return false
	}
	var n int64
	rest := v.data
	for range places {
		var digit byte
		digit, rest = nextDigit(rest)
		n = n*10 + int64(digit)
	}
	if len(rest) > 0 {
		return false
	}
	s.small += n * int64(v.sign)
	return true
}

// hasRoom reports whether another term of maxFixedDigits digits can be added to s.small without overflow.
func (s *Sum) hasRoom() bool { return max(s.small, -s.small) <= 1<<62 }

// scaled adds s.small to s.large, resets s.small to 0, and returns s.large.
func (s *Sum) scaled() *big.Int {
	s.large.Add(&s.large, big.NewInt(s.small))
	s.small = 0
	return &s.large
}

// Merge adds x, which is the Value of another Sum. It returns false if x cannot be the value of a Sum.
func (s *Sum) Merge(x Value) bool {
	decimals := -x.v.lastPlace()
	if !x.IsNumber() || x.v.exponent > maxSumPlaces || decimals > maxSumPlaces {
		return false
	}
	if decimals > s.decimals {
		s.extend(decimals)
	}
	if !s.hasRoom() {
		s.scaled()
	}
	if ok := s.addSmall(&x.v); !ok {
		s.large.Add(&s.large, x.v.scaled(s.decimals))
	}
	return true
}

// extend raises the number of decimal places.
func (s *Sum) extend(decimals int) {
	if small, ok := (fixed{s.small, s.decimals}).scaled(decimals); ok && s.large.Sign() == 0 {
		s.small = small
	} else {
		s.large.Mul(s.scaled(), powerOfTen(decimals-s.decimals))
	}
	s.decimals = decimals
}

// Len returns the approximate size of the encoded sum in bytes.
func (s *Sum) Len() int { return max(s.large.BitLen(), bits.Len64(uint64(max(s.small, -s.small)))) / 3 }

// Value returns the sum.
func (s *Sum) Value() Value { return s.ValueIn(nil) }

// ValueIn is like Value, but may store the digits in the empty slice buf.
func (s *Sum) ValueIn(buf []byte) Value {
	if s.large.Sign() == 0 {
		return Value{decimalValue(s.small, -s.decimals, buf)}
	}
	return Value{unscaled(s.scaled(), s.decimals)}
}

// Mean returns the sum divided by count, which must be positive. It rounds half away from zero.
func (s *Sum) Mean(count int64) Value {
	var a, b [maxFixedDigits + 1]byte
	leadingZeros := max(0, decimalValue(count, 0, a[:0]).exponent-s.ValueIn(b[:0]).v.exponent)
	decimals := meanDecimals + int(leadingZeros)
	if s.large.Sign() == 0 && s.decimals <= maxFixedDigits && count < powersOfTen[maxFixedDigits-1] {
		return Value{fixed{s.small, s.decimals}.quotient(count, decimals)}
	}
	divisor := powerOfTen(s.decimals)
	mean := new(big.Rat).SetFrac(s.scaled(), divisor.Mul(divisor, big.NewInt(count)))
	return Value{numberOf([]byte(mean.FloatString(decimals)))}
}

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
