package expr

import "math"

// Compiled tests and sums work on machine words. They leave longer numbers, and exponents, to number.go.

// maxFixedDigits is how many digits fit an int64 even when they are doubled.
const maxFixedDigits = 18

// fixedPointAt reads the number at i of a valid document, in halves of its last wanted decimal. The result is odd if
// further decimals have been cut off, so it still compares correctly with any number that has lost none.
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

// numberRange is a closed range of results of fixedPointAt.
type numberRange struct{ least, most int64 }

// has needs only one comparison, which is easier to predict than two.
func (v numberRange) has(n int64) bool { return uint64(n-v.least) <= uint64(v.most-v.least) }

// numberRanges returns the numbers that a test accepts, if its constants fit.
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
