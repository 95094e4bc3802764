package bins

import (
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
)

// The model has bits as a text of ones and zeros.

func (d dice) digits(n int) string {
	b, bias := make([]byte, n), oneOf(d, "01", "01", "0", "1", "0000001")
	for i := range b {
		b[i] = bias[d.IntN(len(bias))]
	}
	return string(b)
}

func fromDigits(digits string) value {
	b := make([]byte, (len(digits)+7)/8)
	for i := range digits {
		b[i/8] |= (digits[i] - '0') << (7 - i%8)
	}
	return bytesOf(b...)
}

// zip joins two rows of digits by a truth table, which is for 00, 01, 10 and 11.
func zip(a, b, table string) string {
	out := []byte(a)
	for i := range out {
		out[i] = table[2*(a[i]-'0')+b[i]-'0']
	}
	return string(out)
}

func TestBitFieldsAgainstModel(t *testing.T) {
	const length = 96
	d := newDice(8)
	for range 150 {
		all, from, by := d.digits(length), d.IntN(length), d.IntN(20)
		size, offset := 1+d.IntN(length-from), oneOf(d, from, from-length)
		before, old, arg, zeros := fromDigits(all), all[from:from+size], d.digits(size), strings.Repeat("0", by)
		with := func(digits string) value { return fromDigits(all[:from] + digits + all[from+len(digits):]) }
		requireExamples(t, OpBitsRead, []example{
			{before, list(50, offset, size), fromDigits(old)},
			{before, list(51, offset, size), strings.Count(old, "1")},
			{before, list(52, offset, size, true), strings.Index(old, "1")},
			{before, list(53, offset, size, false), strings.LastIndex(old, "0")},
			{before, list(50, offset, length-from+1), NotApplicable},
		})
		requireExamples(t, OpBitsModify, []example{
			{before, list(3, offset, size, fromDigits(arg+"1111111")), with(arg)},
			{before, list(4, offset, size, fromDigits(arg)), with(zip(old, arg, "0111"))},
			{before, list(5, offset, size, fromDigits(arg)), with(zip(old, arg, "0110"))},
			{before, list(6, offset, size, fromDigits(arg)), with(zip(old, arg, "0001"))},
			{before, list(7, offset, length+1, bitsPartial), with(zip(all[from:], all, "1100"))},
			{before, list(8, offset, size, by), with((old + zeros)[by:])},
			{before, list(9, offset, size, by), with((zeros + old)[:size])},
		})
	}
}

func TestBitArithmeticAgainstBigNumbers(t *testing.T) {
	const saturate, wrap = 2, 4
	d := newDice(9)
	for range 500 {
		size, signed, minus := oneOf(d, 1, 2, 7, 8, 33, 63, 64), d.IntN(2), d.IntN(2)
		modulus, front := new(big.Int).Lsh(big.NewInt(1), uint(size)), d.digits(d.IntN(9))
		least := new(big.Int).Rsh(new(big.Int).Mul(modulus, big.NewInt(int64(-signed))), 1)
		above := func(digits string) *big.Int { n, _ := new(big.Int).SetString(digits, 2); return n.Add(n, least) }
		bin := func(n *big.Int) value {
			return fromDigits(fmt.Sprintf("%s%0*b1", front, size, new(big.Int).Mod(n, modulus)))
		}
		word := func(n *big.Int) int { return int(new(big.Int).And(n, new(big.Int).SetUint64(math.MaxUint64)).Uint64()) }
		a, b, most := above(d.digits(size)), above(d.digits(size)), above(strings.Repeat("1", size))
		exact := new(big.Int).Add(a, new(big.Int).Mul(b, big.NewInt(int64(1-2*minus))))
		var strict, saturated any = bin(exact), bin(exact)
		if exact.Cmp(least) < 0 {
			strict, saturated = NotApplicable, bin(least)
		} else if exact.Cmp(most) > 0 {
			strict, saturated = NotApplicable, bin(most)
		}
		requireExamples(t, OpBitsRead, []example{{bin(a), list(54, len(front), size, signed), word(a)}})
		requireExamples(t, OpBitsModify, []example{
			{bin(a), list(12, len(front), size, word(b)), bin(b)},
			{bin(a), list(10+minus, len(front), size, word(b), 0, signed), strict},
			{bin(a), list(10+minus, len(front), size, word(b), 0, signed|saturate), saturated},
			{bin(a), list(10+minus, len(front), size, word(b), 0, signed|wrap), bin(exact)},
		})
	}
}

func TestBitsOutOfBounds(t *testing.T) {
	b := bytesOf(make([]byte, 16)...)
	requireExamples(t, OpBitsRead, []example{
		{b, list(50, 0, 0), Parameter},
		{b, list(50, math.MaxInt64, math.MaxInt64), Parameter},
		{b, list(50, 8*maxMessage, 8*maxMessage), NotApplicable},
		{b, list(52, 0, 1, 1), Parameter},
		{b, list(54, 0, 65), Parameter},
		{b, list(numberOfBase64, 10, 7), NotApplicable},
		{b, list(numberOfBase64, 10, 7, 1), NotApplicable},
		{b, list(numberOfBase64, -17, 1), Parameter},
		{b, list(56, 0, 1), Parameter},
	})
	requireExamples(t, OpBitsModify, []example{
		{b, list(0, math.MaxInt64), Parameter},
		{b, list(0, maxMessage-1), TooBig},
		{b, list(1, math.MaxInt64, bytesOf(1)), TooBig},
		{b, list(3, 0, 9, bytesOf(1)), Parameter},
		{b, list(8, 0, 8, -1), Parameter},
		{b, list(10, 0, 65, 1), Parameter},
		{b, list(12, 0, 65, 1), Parameter},
		{b, list(13, 0, 1), Parameter},
	})
}

func TestResizingInOneDirectionOnly(t *testing.T) {
	const growOnly, shrinkOnly = 2, 4
	b := bytesOf(1, 2)
	requireExamples(t, OpBitsModify, []example{
		{b, list(0, 1, 0, growOnly), Parameter},
		{b, list(0, 2, 0, growOnly), b},
		{b, list(0, 3, 0, growOnly), bytesOf(1, 2, 0)},
		{b, list(0, 1, 0, shrinkOnly), bytesOf(1)},
		{b, list(0, 2, 0, shrinkOnly), b},
		{b, list(0, 3, 0, shrinkOnly), Parameter},
		{b, list(0, -1), Parameter},
	})
}

func TestPartialFieldMustBeginInside(t *testing.T) {
	requireExamples(t, OpBitsModify, []example{
		{bytesOf(0), list(7, 7, 8, bitsPartial), bytesOf(1)},
		{bytesOf(0), list(7, 8, 8, bitsPartial), NotApplicable},
	})
}

func TestBase64OfARange(t *testing.T) {
	const fromEnd = 1
	b := bytesOf('a', 'b', 'c')
	requireExamples(t, OpBitsRead, []example{
		{b, list(55), "YWJj"},
		{b, list(55, 0, 2), "YWI="},
		{b, list(55, -3, 1, fromEnd), "YWI="},
		{b, list(55, 3, 0), ""},
		{b, list(55, 1, 3), NotApplicable},
		{b, list(55, 2, 2, fromEnd), NotApplicable},
		{b, list(55, -4, 1), Parameter},
		{b, list(55, 1, -1), Parameter},
		{b, list(55, 1), "YmM="},
		{b, list(55, 0), "YWJj"},
		{b, list(55, -1), "Yw=="},
		{b, list(55, 3), ""},
		{b, list(55, 4), NotApplicable},
		{b, list(55, -4), Parameter},
	})
}
