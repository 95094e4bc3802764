package expr

import (
	"bytes"
	"cmp"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

func untidyNumber(r *rand.Rand) string {
	whole := r.Int64N(powersOfTen[r.IntN(maxFixedDigits+1)]) * int64(1-2*r.IntN(2))
	switch r.IntN(12) {
	case 0:
		return []string{`"7"`, "null", "true", "[1]", "1e2", "2.5E-3", "-0", "0.000", "9223372036854775807"}[r.IntN(9)]
	case 1, 2, 3:
		return fmt.Sprintf("%d.%0*d", whole%1000, 1+r.IntN(12), r.IntN(1000))
	case 4, 5:
		return fmt.Sprint(whole)
	}
	return fmt.Sprint(whole % 100)
}

func TestCompiledSumsAgreeWithTheEvaluator(t *testing.T) {
	r := seed.Rand(t)
	terms, err := ParseTerms("a", "a * b", "a * b * c.d", "a + b - c.d",
		"-a * (1 - b) + 0.25", "(a + a + a) * 1e1", "a / b")
	require.NoError(t, err)
	var plain, compiled Document
	CompilePaths(&compiled, terms)
	fast := 0
	for range 300 {
		want, got := make([]Sum, terms.Len()), make([]Sum, terms.Len())
		for range 10 {
			row := Row{Value: fmt.Appendf(nil, `{"a":%s,"b": %s,"c":{"d":%s}}`,
				untidyNumber(r), untidyNumber(r), untidyNumber(r))}
			plain.Reset(row)
			compiled.Reset(row)
			for i := range want {
				added := want[i].Add(plain.Value(terms, i))
				if compiled.TryAdd(&got[i], terms, i) {
					require.True(t, added, "%s", row.Value)
					fast++
				} else {
					got[i].Add(compiled.Value(terms, i))
				}
				require.Equal(t, want[i].Value().JSON(), got[i].Value().JSON(), "term %d of %s", i, row.Value)
			}
		}
	}
	require.Greater(t, fast, 3000)
}

func TestSumsAndMeansAgreeWithRationalNumbers(t *testing.T) {
	r := seed.Rand(t)
	rational := func(v Value) *big.Rat {
		x, _ := new(big.Rat).SetString(string(v.JSON()))
		return x
	}
	for range 3000 {
		var sum Sum
		want := new(big.Rat)
		for range r.IntN(8) {
			if v := (Value{numberOf([]byte(untidyNumber(r)))}); sum.Add(v) {
				want.Add(want, rational(v))
			}
		}
		require.Equal(t, want.String(), rational(sum.Value()).String())
		count := 1 + r.Int64N(powersOfTen[r.IntN(maxFixedDigits+1)])
		decimals := meanDecimals + int(max(0, Integer(count).v.exponent-sum.Value().v.exponent))
		mean := want.Quo(want, big.NewRat(count, 1)).FloatString(decimals)
		require.Equal(t, string(Value{numberOf([]byte(mean))}.JSON()), string(sum.Mean(count).JSON()))
	}
}

func TestStrictComparisonRefinesTheOrder(t *testing.T) {
	var values []Value
	for _, day := range []string{"2031-03-02T", "2031-03-03T", "2031-03-02 ", "2031-02-30T"} {
		for _, clock := range []string{"00:00:00", "23:59:59", "23:59:60", "24:00:00", "10:00", "10:00+01"} {
			for _, end := range []string{"Z", ".5Z", ".9999999999Z", "+01:00", ".5 +0100 XYZ", ""} {
				values = append(values, Value{textOf([]byte(day + clock + end))})
			}
		}
	}
	for _, x := range values {
		for _, y := range values {
			if want := cmp.Or(x.Compare(y), bytes.Compare(x.v.data, y.v.data)); x.CompareStrictly(y) != want {
				t.Fatalf("%s and %s do not compare as %d", x.v.data, y.v.data, want)
			}
		}
	}
}
