package expr

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/seed"
)

func anyWithin(spans []Span, keys [][]byte) bool {
	return slices.ContainsFunc(keys, func(key []byte) bool { return within(spans, key) })
}

func TestSpansHoldAnElementOfEveryMatch(t *testing.T) {
	r, narrowed := seed.Rand(t), 0
	values := []string{"1", "2", "3", `"a"`, `"ab"`, "null"}
	overflow := strings.Repeat("0,", MaxElements)
	for i := range 1000 {
		paths := [][]string{{"a[*]", "b"}, {"b", "a[*]"}}[i%2]
		f, p := filterOf(t, randomFilter(r, paths, values, 2)), pathsOf(t, paths...)
		n := f.Narrow(p, nil)
		for range 10 {
			one, other := pick(r, values...), pick(r, values...)
			elements := pick(r, "", one, one+","+other, overflow+one)
			row := Row{Value: fmt.Appendf(nil, `{"a":[%s],"b":%s}`, elements, pick(r, values...))}
			if n.Used > 0 && f.Match(row) {
				require.True(t, anyWithin(n.Spans, Keys(p, row, 0)), "%v by %v on %s", f, paths, row.Value)
				narrowed++
			}
		}
	}
	require.Greater(t, narrowed, 100)
}

func TestKeysOfElementsNeverChange(t *testing.T) {
	p := pathsOf(t, "a[*]", "b")
	keys := func(elements string, extra int) string {
		return fmt.Sprintf("%x", Keys(p, Row{Value: []byte(`{"b":true,"a":[` + elements + `]}`)}, extra))
	}
	require.Equal(t, "[]", keys("", 0))
	require.Equal(t, "[040103 0578000103]", keys(`"x",0,0.0`, 0))
	require.Equal(t, "[040103]", keys(strings.Repeat("0,", 999)+"0", 0))
	require.Equal(t, "[fe03]", keys(strings.Repeat("0,", 1000)+"0", 0))
	require.Equal(t, "[fe03]", keys("1,2,3,4", 16<<10))
}

func TestCaseFoldingNeverChanges(t *testing.T) {
	require.Equal(t, "köln σοφόσ ß İı k\xff", string(appendFolded(nil, []byte("KÖLN Σοφός ẞ İı \u212a\xff"))))
	var all []byte
	for r := range rune(unicode.MaxRune) {
		all = append(all, string(r)...)
	}
	folded := crc32.ChecksumIEEE(appendFolded(nil, all))
	require.Equal(t, uint32(0xb537bbcc), folded)
	require.Equal(t, folded, crc32.ChecksumIEEE(appendFolded(nil, appendFolded(nil, all))), "folding twice")
}

func TestFirstByteTellsTheReleaseLevel(t *testing.T) {
	for text, want := range map[string]release.Feature{
		`a like "x%" or a is null`: release.Queries, `b = 1 and a[*] = 1`: release.Arrays,
		`a like "%x"`: release.Arrays, `size(a) = 1`: release.Arrays, `a ilike "x"`: release.Arrays,
	} {
		f := filterOf(t, text)
		require.Equal(t, want.Level(), EncodedLevel(f.Encoded()), text)
		_, err := DecodeFilter(append([]byte{firstByte(formFilter, want != release.Arrays)}, f.Encoded()[1:]...))
		require.ErrorIs(t, err, ErrEncoding, text)
	}
}

func TestExtract(t *testing.T) {
	p := pathsOf(t, SplitList(`total, items[*].n, size(tags), $sort_key, $value["a,b"], nocase(address.city)`)...)
	for i, want := range []string{`120.50`, `[2,1]`, `3`, `"\\xff"`, ``, `"köln"`} {
		require.Equal(t, want, string(Extract(p, i, Row{SortKey: []byte{0xff}, Value: []byte(order)})))
	}
}

func TestSumsAreExactAndMeansRounded(t *testing.T) {
	for terms, want := range map[string]string{
		"0.1 0.2":        "0.3 0.15",
		"1e400 2 -1e400": "2 0.6666666666666667",
		"9223372036854775807 9223372036854775807": "18446744073709551614 9223372036854775807",
		"1e-50 0 0": "1e-50 3.333333333333333e-51",
	} {
		var s Sum
		list := strings.Fields(terms)
		for _, term := range list {
			require.True(t, s.Add(Value{numberOf([]byte(term))}))
		}
		require.False(t, s.Add(Value{numberOf([]byte("1e999999"))}))
		require.Equal(t, want, fmt.Sprintf("%s %s", s.Value().JSON(), s.Mean(int64(len(list))).JSON()))
	}
}
