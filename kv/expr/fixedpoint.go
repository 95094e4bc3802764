package expr

import "math"

// Compiled tests and sums use int64 fixed-point arithmetic. Longer numbers, and numbers with an exponent,
// fall back to the code in number.go.

// maxFixedDigits is the number of decimal digits that fit in an int64 even after the number is doubled.
const maxFixedDigits = 18

// fixedPointAt parses the number at offset i of a valid JSON document into a fixed-point integer. It keeps the
// given number of decimal places, and then doubles the integer. If any non-zero digits were cut off, it
// increases the magnitude by one. For example, with one decimal place, 1.2 becomes 24 and 1.23 becomes 25. A
// truncated number therefore still compares correctly with any number that was not truncated.
func fixedPointAt(doc []byte, i, decimals int) (halves int64, ok bool) {
	sign := int64(1)
	if at(doc, i) == '-' {
		sign = -1
		i++
	}
	var n, cut int64
	first := i
	for ; uint(i) < uint(len(doc)) && isDigit(doc[i]); i++ {
		n = n*10 + int64(doc[i]-'0')
	}
	if i == first || i-first+decimals > maxFixedDigits {
		return 0, false
	}
	if at(doc, i) == '.' {
		for i++; uint(i) < uint(len(doc)) && isDigit(doc[i]); i++ {
			if decimals > 0 {
				n = n*10 + int64(doc[i]-'0')
				decimals--
			} else if doc[i] != '0' {
				cut = 1
			}
		}
	}
	for range decimals {
		n *= 10
	}
	return sign * (2*n + cut), at(doc, i)|0x20 != 'e'
}

// numberRange is an inclusive range of values as returned by fixedPointAt.
type numberRange struct{ least, most int64 }

// has reports whether n is in the range. It uses a single comparison, which is better for branch prediction
// than two.
func (v numberRange) has(n int64) bool { return uint64(n-v.least) <= uint64(v.most-v.least) }

// numberRanges returns the ranges of numbers that a test accepts. ok is false if a constant does not fit in
// fixed point.
func (n *node) numberRanges() (accepted []numberRange, decimals int, ok bool) {
	var numbers []value
	for _, c := range n.constants {
		if c.kind == kindNumber {
			numbers = append(numbers, c.value)
			decimals = max(decimals, -c.lastPlace())
		}
	}
	for _, number := range numbers {
		bound, fits := fixedPointAt(number.appendDecimal(nil), 0, decimals)
		if !fits {
			return nil, 0, false
		}
		switch n.op {
		case opEqual, opIn:
			accepted = append(accepted, numberRange{bound, bound})
		case opLess:
			accepted = append(accepted, numberRange{math.MinInt64, bound - 1})
		case opLessOrEqual:
			accepted = append(accepted, numberRange{math.MinInt64, bound})
		case opGreater:
			accepted = append(accepted, numberRange{bound + 1, math.MaxInt64})
		case opGreaterOrEqual:
			accepted = append(accepted, numberRange{bound, math.MaxInt64})
		}
	}
	return accepted, decimals, true
}
