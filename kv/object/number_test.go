package object

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddFloats(t *testing.T) {
	for _, tc := range []struct {
		a, b, sum string
		fault     Fault
	}{
		{"0.1", "0.2", "0.3", None},
		{"1000.1", "0", "1000.09999999999999998", None},
		{"1e20", "1", "100000000000000000000", None},
		{"0x1p4", "-.5", "15.5", None},
		{"-1e-30", "0", "0", None},
		{"1e4932", "1e4932", "", Overflow},
		{"1", "-Infinity", "", Overflow},
		{"1e4933", "0", "", NotFloat},
		{"1e-5000", "0", "", NotFloat},
		{"1e999999999", "0", "", NotFloat},
		{"1/2", "0", "", NotFloat},
		{"1_0", "0", "", NotFloat},
		{"1\n", "0", "", NotFloat},
		{"nan", "0", "", NotFloat},
	} {
		sum, fault := addFloats([]byte(tc.a), []byte(tc.b))
		require.Equal(t, tc.fault, fault, tc)
		require.Equal(t, tc.sum, string(sum), tc)
	}
}

func TestParseInteger(t *testing.T) {
	for _, text := range []string{"", "-", "-0", "00", "01", "+1", "-+1", "--1", " 1", "1 ", "1_0", "0x1", "9223372036854775808"} {
		_, ok := ParseInteger([]byte(text))
		require.False(t, ok, text)
	}
	n, ok := ParseInteger([]byte("-9223372036854775808"))
	require.True(t, ok)
	require.EqualValues(t, -1<<63, n)
}

func FuzzResults(f *testing.F) {
	f.Add([]byte{byte(Array), 0, 0, 0, 2, byte(Text), 1, 'x', byte(Integer), 3, byte(Failure), byte(WrongType)})
	f.Fuzz(func(t *testing.T, b []byte) {
		for r := Results(b); len(r) > 0; {
			before := len(r)
			if next := r.Next(); next.Kind == Array {
				require.LessOrEqual(t, next.Int, int64(len(r)))
			}
			require.Less(t, len(r), before)
		}
	})
}
