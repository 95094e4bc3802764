package bins

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// IEEE 754 demands correct rounding of these three operations, so they are an exact reference on any machine.
func TestPowersAreCorrectlyRounded(t *testing.T) {
	d := newDice(28)
	for range 60 {
		x := math.Ldexp(1+d.Float64(), d.around(300))
		require.Equal(t, x*x, power(-x, 2), x)
		require.Equal(t, -1/x, power(-x, -1), x)
		require.Equal(t, math.Sqrt(x), power(x, 0.5), x)
	}
	require.Equal(t, []float64{0, math.Ln2, -math.Ln2, math.Ln10}, []float64{logarithm(1), logarithm(2), logarithm(0.5), logarithm(10)})
}

// Package big panics where a result is no number, and that would end every replica.
func TestPowersOfSpecialValues(t *testing.T) {
	special := []float64{math.NaN(), 0, 1, 2, math.MaxFloat64, math.Inf(1)}
	for _, f := range special {
		special = append(special, -f)
	}
	for _, x := range special {
		for _, y := range special {
			require.Equal(t, floatBits(math.Pow(x, y)), floatBits(power(x, y)), "%v to the %v", x, y)
		}
		require.Equal(t, fmt.Sprintf("%.9g", math.Log(x)), fmt.Sprintf("%.9g", logarithm(x)))
	}
}
