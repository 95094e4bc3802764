package bins

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompareAgainstModel(t *testing.T) {
	d := newDice(1)
	for range 5000 {
		a, b := d.value(2), d.value(2)
		if d.IntN(2) == 0 { // the difference lies behind an equal beginning
			same := d.value(2)
			a, b = list(same, a), list(same, b)
		}
		require.Equal(t, modelCompare(a, b), compare(pack(a), pack(b)), "%#v and %#v", a, b)
	}
}

// Sorting takes a short cut by the first eight bytes, which must not change the order, nor that of ties.
func TestSortingAgreesWithCompare(t *testing.T) {
	d := newDice(2)
	for range 100 {
		values := open(pack(append(d.values(30, 1), math.NaN(), math.Copysign(0, -1), math.NaN(), 0.0))).values
		for _, turned := range []bool{false, true} {
			want := places(&collection{values: values}, 0, len(values))
			if turned {
				slices.Reverse(want)
			}
			slices.SortStableFunc(want, func(i, j int) int { return compare(values[i], values[j]) })
			require.Equal(t, want, inOrder(values, turned))
		}
	}
}

func TestWildcardAndInfinity(t *testing.T) {
	tuples := list(list(1, "a"), list(1, "b", "c"), list(2, "a"), 1, 9.5)
	requireExamples(t, OpCDTRead, []example{
		{tuples, list(22, returnIndex, list(1, wildcard)), list(0, 1)},
		{tuples, list(22, returnCount, wildcard), 5},
		{tuples, list(23, returnIndex, list(list(2, wildcard), list(1, "b", wildcard))), list(1, 2)},
		{tuples, list(25, returnIndex, list(1, nil), list(1, infinity)), list(0, 1)},
		{tuples, list(25, returnIndex, list(2), infinity), list(2, 4)},
	})
	requireExamples(t, OpCDTModify, []example{
		{tuples, list(1, wildcard), Parameter},
		{tuples, list(2, list(list(infinity))), Parameter},
		{pairs{}, list(67, wildcard, 1), Parameter},
		{pairs{}, list(inPath, list(0x62, wildcard), list(1, 1)), Parameter},
	})
}
