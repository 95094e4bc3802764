package expr

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// In these shapes, T stands for a term and F for a filter. They ignore types, so most results are invalid.
var (
	termLeaves = strings.Fields(
		`qty price fee name at day none $value.qty $value $sort_key $expires lines[*].qty lines[*] ` +
			`lines[0].price 0 2 -1.5 1e400 'a' "name" "2031-03-02" '2031-03-02T10:00Z' '\xff' null true [1] 7d now() ` +
			`current_date case`,
	)
	termShapes = strings.Split(`T + T;T - T;T * T;T / T;T % T;-T;(T);T || T;T::date;cast(T as decimal(9, 1));round(T, T);`+
		`abs(T);floor(T);min(T, T);coalesce(T, T);nullif(T, T);concat(T, T);size(T);nocase(T);upper(T);time(T);`+
		`time(T, 'day');time(T, 1h, 'Asia/Seoul');epoch(T);to_timestamp(T);year(T);extract(epoch from T);`+
		`T + interval '1 month';substr(T, T);replace(T, T, T);split_part(T, T, 1);case when F then T else T end;`+
		`case T when T then T end`, ";")
	filterShapes = strings.Split(`T = T;T != T;T < T;T >= T;T;T is null;T is not null;T between T and T;T in (T, T);`+
		`T like '_%a';T ilike 'a%';contains(T, T);exists(T);not F;(F) and F;F or (F)`, ";")
)

func expand(random *rand.Rand, shape string, depth int) string {
	var text strings.Builder
	for _, c := range []byte(shape) {
		switch {
		case c != 'T' && c != 'F':
			text.WriteByte(c)
		case c == 'F':
			choices := filterShapes[:len(filterShapes)-3*(1-min(max(depth, 0), 1))]
			text.WriteString(expand(random, choices[random.IntN(len(choices))], depth-1))
		case depth <= 0 || random.IntN(3) == 0:
			text.WriteString(termLeaves[random.IntN(len(termLeaves))])
		default:
			text.WriteString(expand(random, termShapes[random.IntN(len(termShapes))], depth-1))
		}
	}
	return text.String()
}

// damaged returns an encoding with one changed byte.
func damaged(random *rand.Rand, encoded []byte) []byte {
	encoded = bytes.Clone(encoded)
	encoded[random.IntN(len(encoded))] = byte(random.IntN(40))
	return encoded
}

func TestWhateverParsesCanBeSentPrintedAndEvaluated(t *testing.T) {
	random, accepted := seed.Rand(t), 0
	for range 4000 {
		text := expand(random, "F", 1+random.IntN(3))
		if f, err := ParseSQLFilter(text); err == nil {
			accepted++
			want := f.At(testNow).Match(sale)
			decoded, err := DecodeFilter(f.Encoded())
			require.NoError(t, err, text)
			printed, err := ParseFilter(f.String())
			require.NoError(t, err, "%s printed as %s", text, f)
			fixed, err := DecodeFilter(f.At(testNow).Encoded())
			require.NoError(t, err, text)
			for _, other := range []*Filter{decoded.At(testNow), printed.At(testNow), fixed} {
				require.Equal(t, want, other.Match(sale), "%s printed as %s", text, f)
				require.Equal(t, want, CompileFilter(other).Match(&sale), text)
			}
			if f, err = DecodeFilter(damaged(random, f.Encoded())); err == nil {
				require.Equal(t, f.Match(sale), CompileFilter(f).Match(&sale), f.String())
			}
		}

		text = []string{"x", "qty", "lines[*].qty", "$expires"}[random.IntN(4)] + " = " + expand(
			random,
			"T",
			1+random.IntN(3),
		)
		if u, err := ParseSQLUpdate(text); err == nil {
			accepted++
			want, fault := u.Apply(sale)
			require.Equal(t, fault == NoFault, json.Valid(want), text)
			decoded, err := DecodeUpdate(u.Encoded())
			require.NoError(t, err, text)
			printed, err := ParseUpdate(u.String())
			require.NoError(t, err, "%s printed as %s", text, u)
			for _, other := range []*Update{decoded, printed} {
				got, _ := other.Apply(sale)
				require.Equal(t, string(want), string(got), "%s printed as %s", text, u)
			}
			if u, err = DecodeUpdate(damaged(random, u.Encoded())); err == nil {
				got, fault := u.Apply(sale)
				require.Equal(t, fault == NoFault, json.Valid(got), u.String())
			}
		}
	}
	require.Greater(t, accepted, 2000)
}
