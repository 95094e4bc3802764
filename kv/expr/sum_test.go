package expr

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSumStaysExactBeyondMachineWords(t *testing.T) {
	var sum Sum
	var want big.Rat
	for _, term := range []string{
		"999999999999999999", "-999999999999999998", "-999999999999999999", "0", "1e18", "12.5", "0.01", "7",
		"9999999999999999.99", "-1e-30", "0", "3e-29", "5",
	} {
		exact, _ := new(big.Rat).SetString(term)
		for range 25 {
			require.True(t, sum.Add(Value{numberOf([]byte(term))}))
			want.Add(&want, exact)
		}
		got, _ := new(big.Rat).SetString(string(sum.Value().JSON()))
		require.Equal(t, want.String(), got.String(), "after %s", term)
	}
}
