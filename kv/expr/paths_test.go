package expr

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// pathsOf returns paths that have been through their texts and their encoded form.
func pathsOf(tb testing.TB, texts ...string) *Paths {
	tb.Helper()
	p, err := ParsePaths(texts...)
	require.NoError(tb, err)
	p, err = ParsePaths(p.Strings()...)
	require.NoError(tb, err)
	p, err = DecodePaths(p.Encoded())
	require.NoError(tb, err)
	return p
}

func TestProject(t *testing.T) {
	for paths, want := range map[string]string{
		`total nothing status`:                     `{"total":120.50,"status":"open"}`,
		`items[1].n address.x items[0].n items[0]`: `{"items":[{"sku":"x-1","n":2},{"n":1}]}`,
		`$sort_key status.x`:                       `{}`,
		`items[*].n tags[*].x`:                     `{"items":[{"n":2},{"n":1}],"tags":[]}`,
		`items[*].n items[0].sku`:                  `{"items":[{"sku":"x-1","n":2},{"n":1}]}`,
		`$value id`:                                order,
		``:                                         order,
	} {
		require.Equal(t, ">"+want, string(pathsOf(t, strings.Fields(paths)...).Project([]byte(">"), []byte(order))))
	}
	require.Equal(t, "{}", string(pathsOf(t, "a").Project(nil, []byte(`{"a":1`))))
}

var (
	long = strings.Repeat("x", KeyCut)
	// ascending are values with different keys.
	ascending = strings.Fields(`null false true -1e200 -1e127 -10 -1.01 -1 -1e-200 0 1e-200 1e-128 0.5 1 1.001 4 42 1e126 1e127 1e200 ` +
		`"" "\u0000" "\u0000a" "4" "42" "a" "a\u0000" "ab" "true" "` + long + `" [1] {}`)
	samples = append([]string{`42.0`, `"` + long + `a"`, `"` + long + `b"`, "1." + strings.Repeat("0", KeyCut) + "1", `"\xff"`}, ascending...)
)

func TestKeysAreOrderedAndPrefixFree(t *testing.T) {
	p, last := pathsOf(t, "a"), []byte{0}
	for _, v := range ascending {
		key, ok := p.AppendKey(nil, Row{Value: []byte(`{"a":` + v + `}`)})
		require.True(t, ok && bytes.Compare(last, key) < 0 && !bytes.HasPrefix(key, last), v)
		require.Equal(t, 2*len(key), KeyLen(bytes.Repeat(key, 3), 2), v)
		last = key
	}
	for _, doc := range []string{`{"b":1}`, `{"a":1,`} {
		_, ok := p.AppendKey(nil, Row{Value: []byte(doc)})
		require.False(t, ok, doc)
	}
}

func within(spans []Span, key []byte) bool {
	return slices.ContainsFunc(spans, func(s Span) bool { return bytes.Compare(s.From, key) <= 0 && s.endsAfter(key) })
}

func TestSpansAreTight(t *testing.T) {
	p := pathsOf(t, "a", "b")
	for text, want := range map[string]int{
		`a = 1`: 1, `a in (1, "a") and b > 1 and b <= 42`: 2, `a < 0 or begins_with(a, "a")`: 1, `exists(a)`: 1,
		`a = 1 and a = 4`: 1, `not (a != true or not b = null)`: 2,
	} {
		f := filterOf(t, text)
		n := f.Narrow(p, nil)
		spans, used := n.Spans, n.Used
		require.Equal(t, want, used, text)
		for _, a := range ascending {
			for _, b := range ascending {
				r := Row{Value: fmt.Appendf(nil, `{"a":%s,"b":%s}`, a, b)}
				key, _ := p.AppendKey(nil, r)
				require.Equal(t, f.Match(r), within(spans, key), "%s on %s", text, r.Value)
			}
		}
	}
	require.Equal(t, Span{[]byte("o/5\x00"), []byte("o0")}, filterOf(t, `begins_with($sort_key, "o/") and a = 1 and $sort_key > "o/5"`).SortKeys())
}

func pick(r *rand.Rand, list ...string) string { return list[r.IntN(len(list))] }

func randomFilter(r *rand.Rand, paths, values []string, depth int) string {
	if depth > 0 && r.IntN(4) > 0 {
		return pick(r, "(", "(", "(", "not (") + randomFilter(r, paths, values, depth-1) + pick(r, " and ", " and ", " or ") + randomFilter(r, paths, values, depth-1) + ")"
	}
	for {
		text := pick(r, "P = V", "P = V", "P != V", "P < V", "P <= V", "P > V", "P >= V", "P in (V, W)", "P between V and W",
			"exists(P)", "begins_with(P, V)", "contains(P, V)", "ends_with(P, V)", "P <= $value.b")
		text = strings.NewReplacer("P", pick(r, paths...), "V", pick(r, values...), "W", pick(r, values...)).Replace(text)
		if _, err := ParseFilter(text); err == nil {
			return text
		}
	}
}

func TestSpansHoldEveryMatch(t *testing.T) {
	skip.IfShort(t)
	r, narrowed := seed.Rand(t), 0
	for range 5000 {
		paths := []string{pick(r, "a", "$value", "$sort_key", "nocase(a)"), pick(r, "b", "$value", "$sort_key")}
		near := r.IntN(len(samples) - 2)
		values := append([]string{pick(r, samples...), pick(r, samples...)}, samples[near:near+3]...)
		f, p := filterOf(t, randomFilter(r, paths, values, 2)), pathsOf(t, paths...)
		n := f.Narrow(p, nil)
		spans, used := n.Spans, n.Used
		for i, s := range spans {
			require.True(t, s.endsAfter(s.From) && (i == 0 || !spans[i-1].endsAfter(s.From)), f)
		}
		bare := func() string { return strings.Trim(pick(r, values...), `"`) }
		for range 30 {
			doc := fmt.Sprintf(`{"%s":%s,"%s":%s}`, pick(r, "a", "a", "x"), pick(r, values...), pick(r, "b", "b", "y"), pick(r, values...))
			row := Row{SortKey: []byte(bare()), Value: []byte(pick(r, doc, doc, doc+"x", bare()))}
			key, ok := p.AppendKey(nil, row)
			if !f.Match(row) {
				require.False(t, ok && f.DecidedBy(p, &n) && within(spans, key), "%v by %v on %s", f, paths, row.Value)
				continue
			}
			require.True(t, (ok || used == 0) && within(spans, key) && within(spans, append(key, 0xff, 0xff)), "%v by %v on %s", f, paths, row.Value)
			require.True(t, within([]Span{f.SortKeys()}, row.SortKey) && f.MayMatch(nil, row.SortKey), "%v on %s", f, row.SortKey)
			narrowed += used / 2
		}
	}
	require.Greater(t, narrowed, 50)
}
