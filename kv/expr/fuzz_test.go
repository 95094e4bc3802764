package expr

import (
	"bytes"
	"encoding/json"
	"math/big"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

const (
	seedFilter = `not (total between 1 and 2e3 or items[0]["n"] in (1, 'x\xff')) and contains(tags, $value.id) or exists(note)`
	seedUpdate = `set total += 0.5, a.b = {"c":[]} remove items[1] append "x" to tags`

	seedArrayFilter = `items[*].n between 1 and 2 and tags[*] ilike "A%" or size(address) > 1 and note is not null`
	seedArrayUpdate = `add "x" to tags remove 3 from tags set total = total - 1, a = if_not_exists(a, [])`

	seedTimeFilter = `total >= "2031-03-02 10:00+02" or tags[*] between "2031-03-02T10:00:00,5Z" and "2031" or ` +
		`time($sort_key, "week") < "2031-03-02"`
)

func exerciseFilter(t *testing.T, f *Filter, doc []byte) {
	r := Row{Value: doc}
	if !isJSON(doc, MaxNesting) {
		doc = nil
	}
	require.Equal(t, new(matcher).holds(&f.top, &r, doc), filterOf(t, f.String()).Match(r))
	require.Equal(t, f.Match(r), CompileFilter(f).Match(&r))
	p := pathsOf(t, "total", "$value")
	spans := f.Narrow(p, nil).Spans
	key, _ := p.AppendKey(nil, r)
	require.True(t, !f.Match(r) || within(spans, key))
	p = pathsOf(t, "$sort_key", "nocase(tags[*])")
	require.True(t, !f.Match(r) || anyWithin(f.Narrow(p, nil).Spans, Keys(p, r, 0)))
}

func exerciseUpdate(t *testing.T, u *Update, doc []byte) {
	if u.computes() { // see FuzzComputedUpdate
		return
	}
	out, fault := updateOf(t, u.String()).Apply(Row{Value: doc})
	require.Equal(t, fault == NoFault, isJSON(out, MaxNesting))
}

func exercisePaths(t *testing.T, p *Paths, doc []byte) {
	require.True(t, p.chosen.all || json.Valid(pathsOf(t, p.Strings()...).Project(nil, doc)))
	found := Extract(p, 0, Row{Value: doc})
	require.True(t, found == nil || json.Valid(found))
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{
		seedFilter, seedUpdate, seedArrayFilter, seedArrayUpdate, `items[0].n`, `size(items[*])`,
		seedTimeFilter, `time(at, "hour")`,
	} {
		f.Add(text, []byte(order))
	}
	f.Fuzz(func(t *testing.T, text string, doc []byte) {
		if filter, err := ParseFilter(text); err == nil {
			exerciseFilter(t, filter, doc)
		} else {
			require.NotEmpty(t, err.Error())
		}
		if u, err := ParseUpdate(text); err == nil {
			exerciseUpdate(t, u, doc)
		}
		if p, err := ParsePaths(text); err == nil {
			exercisePaths(t, p, doc)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add(filterOf(f, seedFilter).Encoded())
	f.Add(updateOf(f, seedUpdate).Encoded())
	f.Add(filterOf(f, seedArrayFilter).Encoded())
	f.Add(filterOf(f, `items[*].n is null or not tags[*] is not null`).Encoded())
	f.Add(updateOf(f, seedArrayUpdate).Encoded())
	f.Add(filterOf(f, seedTimeFilter).Encoded())
	f.Add([]byte("\x08\x27\x00\x01\x00\x01a\x01\x05\x102031-03-02T10:00"))
	f.Add(pathsOf(f, `time(at, "hour")`).Encoded())
	f.Add(pathsOf(f, "nocase(items[*].sku)").Encoded())
	f.Add(pathsOf(f, "items[0].n", "$sort_key").Encoded())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		if filter, err := DecodeFilter(encoded); err == nil && filter != nil {
			exerciseFilter(t, filter, []byte(order))
		}
		if u, err := DecodeUpdate(encoded); err == nil {
			exerciseUpdate(t, u, []byte(order))
		}
		if p, err := DecodePaths(encoded); err == nil && p != nil {
			exercisePaths(t, p, []byte(order))
		}
	})
}

// FuzzScanner compares the scanner with encoding/json.
func FuzzScanner(f *testing.F) {
	for _, doc := range []string{order, `{"\ud83d\ude00" : "\ud83d\\" , "":[ "]" ] }`, `{"a":"\`, `[1.e1]`, "\"\x1f        \""} {
		f.Add([]byte(doc))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		const levelsOfEncodingJSON = 10000
		require.Equal(t, json.Valid(doc), isJSON(doc, levelsOfEncodingJSON))
		var members map[string]json.RawMessage
		if !utf8.Valid(doc) || json.Unmarshal(doc, &members) != nil {
			return
		}
		for name, want := range members {
			s := step{name, byName}
			_, start := s.find(doc, skipSpace(doc, 0))
			if s.repeats(doc, start) {
				continue
			}
			require.Equal(t, string(want), string(doc[start:skipValue(doc, start)]))
			if v := valueAt(doc, start, nil); v.kind == kindText {
				require.JSONEq(t, string(want), string(appendQuoted(nil, string(v.data))))
			}
		}
	})
}

// FuzzNumbers compares order, keys and sums with math/big.
func FuzzNumbers(f *testing.F) {
	numbers := []string{"0", "-0.050", "10.01", "1001e-2", "999999999999999999", "-1E+30"}
	for _, a := range numbers {
		for _, b := range numbers {
			f.Add(a, b)
		}
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		a, b := numberOf([]byte(first)), numberOf([]byte(second))
		if a.kind != kindNumber || b.kind != kindNumber || !a.inRange() || !b.inRange() {
			return
		}
		x, _ := new(big.Rat).SetString(first)
		y, _ := new(big.Rat).SetString(second)
		if x == nil || y == nil { // a zero with a vast exponent
			return
		}
		require.Equal(t, x.Cmp(y), compare(a, b))
		require.Equal(t, x.Cmp(y), bytes.Compare(a.appendKey(nil), b.appendKey(nil)))
		text, _ := appendSum(nil, a, b)
		sum, ok := new(big.Rat).SetString(string(text))
		require.True(t, ok && json.Valid(text) && sum.Cmp(x.Add(x, y)) == 0, "%s", text)
		var total Sum
		require.True(t, total.Add(Value{a}) && total.Add(Value{b}))
		require.Zero(t, compare(numberOf(text), numberOf(total.Value().JSON())))
	})
}
