package expr

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const order = `{"id":9223372036854775808,"customer":"customer:17","status":"open","total":120.50,"paid":false,"note":null,` +
	`"tags":["a\n",3,true],"address":{"city":"K\u00f6ln","zip code":"50667"},"items":[{"sku":"x-1","n":2},{"sku":"y-2","n":1}],` +
	`"\u0069n":1,"comment":"leave it with the neighbour on the second floor"}`

// filterOf returns a filter that has been through its text and its encoded form.
func filterOf(tb testing.TB, text string, args ...any) *Filter {
	tb.Helper()
	f, err := ParseFilter(text, args...)
	require.NoError(tb, err, text)
	again, err := ParseFilter(f.String())
	require.NoError(tb, err, f.String())
	require.Equal(tb, f.Encoded(), again.Encoded(), text)
	f, err = DecodeFilter(f.Encoded())
	require.NoError(tb, err, text)
	return f
}

func TestMatch(t *testing.T) {
	for _, c := range []struct {
		row        Row
		pass, fail []string
	}{
		{Row{HashKey: []byte("h\xff"), SortKey: []byte("order/1"), Value: []byte(order)}, []string{
			`status = "open" AND total > 100`, `total = 1205e-1`, `total between 120.5 and 121`, `id > 9223372036854775807`,
			`paid = false`, `note = null`, `exists(note)`, `nothing != 1`, `status <> 1`, `address.city == 'Köln'`,
			`begins_with(address["zip code"], "50")`, `contains(tags, 3.0)`, `contains(tags, "a\n")`, `contains(status, "pe")`,
			`items[0].n > $value.items[1].n`, `$value.in in (2, "x", 1.0)`, `$hash_key = "h\xff"`, `$sort_key > "order/"`,
			`paid = true and id = 1 or total > 0`, `not (paid = true or id = 1)`, `contains($value, '"sku"')`, `id not in ()`,
		}, []string{
			`id = 9223372036854775809`, `total > "1"`, `total < "1"`, `nothing = null`, `nothing < 1`, `exists(items[2])`, `exists(city)`,
			`exists(tags.a)`, `exists(address[0])`, `contains(tags, "a")`, `contains(total, 120.5)`, `total not between 1 and 200`,
			`paid = true and (id = 1 or total > 0)`, `address = $value.items[0]`, `nothing = $value.nothing`,
		}},
		{Row{SortKey: []byte("Ab"), Value: []byte(order)}, []string{
			`tags[*] = 3`, `items[*].sku = "y-2" and items[*].n = 2`, `items[*].n between 2 and 3`, `tags[*] != 4`,
			`size(tags) = 3`, `size(address) = 2`, `size(address.city) = 4`, `size($sort_key) = 2`, `size(items[*]) = 2`,
			`nocase(address.city) in ("KÖLN", "b")`, `contains(nocase(tags), "A\n")`, `nocase($sort_key) = $sort_key`,
			`status like "op%"`, `status like "%en"`, `status ilike "%PE%"`, `status not like "op"`, `status like "%"`,
			`note is null`, `nothing is null`, `paid is not null`,
		}, []string{
			`status[*] = "open"`, `exists(address[*])`, `items[*].n between 1.2 and 1.8`, `items[*].n between 2 and 1`,
			`tags[*] != 3`, `size(total) >= 0`, `size(nothing) = 0`, `status like "op\\%"`, `ends_with(total, "5")`,
		}},
		{Row{Value: []byte(`[[],{ },[[1]]]`)}, []string{
			`size($value[1]) = 0`, `$value[*][*][*] = 1`, `size($value) = 14`,
		}, nil},
		{Row{Value: []byte(`42`)}, []string{`$value = 42.0`, `$value = "42"`, `$value > 5`, `$value < "5"`, `$value in (42)`}, []string{`$value = "42.0"`}},
		{Row{Value: []byte(`042`)}, []string{`$value = "042"`}, []string{`$value = 42`}},
		{Row{Value: []byte(`true`)}, []string{`$value = true`, `$value in (1, true)`, `$value = "true"`}, []string{`$value > 0`}},
		{Row{Value: []byte(`{"a":1,}`)}, []string{`a != 1`, `not exists(a)`, `exists($value)`}, []string{`a = 1`}},
		{Row{Value: []byte(`{"a":1,"a":2}`)}, []string{`a = 1`}, []string{`a = 2`}},
		{Row{Value: []byte(` [ 1e99999999999999999999 , -0.0 ] `)}, []string{`$value[0] > 1e400`, `$value[1] = 0`}, nil},
		{Row{}, []string{`$value = ""`, `exists($sort_key)`}, []string{`$value = 0`, `$value = null`}},
		{Row{Absent: true}, []string{`not exists($value)`, `a != 1`}, []string{`$value = ""`, `exists($hash_key)`}},
	} {
		for _, text := range c.pass {
			require.True(t, filterOf(t, text).Match(c.row), text)
		}
		for _, text := range c.fail {
			require.False(t, filterOf(t, text).Match(c.row), text)
		}
	}
}

func TestParameters(t *testing.T) {
	type status string
	f := filterOf(t, `a[?][?] in (?, ?, ?, ?, ?, ?, ?, ?) or b in ? or c in ?`, "x.y", 2,
		`" or 1`, []byte{0xff}, uint64(math.MaxUint64), 0.1, nil, true, json.Number("3.0"), status("<"),
		[][]byte{{0xfe}}, json.RawMessage(` [2, "a"]`))
	require.Equal(t, `a["x.y"][2] in (null, true, 0.1, 3.0, 18446744073709551615, "\" or 1", "<", "\xff") or b in ("\xfe") or c in (2, "a")`, f.String())
}

func TestSyntaxErrors(t *testing.T) {
	for _, c := range []struct {
		text   string
		offset int
		reason string
		args   []any
	}{
		{``, 0, "expected a path", nil},
		{`status = open`, 9, `write "open" for a string`, nil},
		{`a = "x`, 4, "closing quote", nil},
		{`a = "\q"`, 5, "escape", nil},
		{`a = 01`, 4, "expected a value", nil},
		{`a = 1 && b = 2`, 6, `"and"`, nil},
		{`a = 1e401`, 4, "exponent", nil},
		{`a < true`, 4, "order", nil},
		{`a = [1]`, 4, "arrays", nil},
		{`a[-1] = 1`, 2, "index", nil},
		{`$sort_key = 1`, 12, "string", nil},
		{`$key = 1`, 0, "$hash_key", nil},
		{`sqrt(a) = 1`, 0, "unknown function", nil},
		{`size(a) = "1"`, 10, "number", nil},
		{`a[*] = $value.b[*]`, 7, "the same arrays", nil},
		{`a like ?`, 7, "at most 128 bytes", []any{strings.Repeat("_", 129)}},
		{`a is 1`, 5, `"null"`, nil},
		{`a = ?`, 4, "parameter 1 is missing", nil},
		{`a = 1`, 5, "parameter 1 has no matching ?", []any{1}},
		{`a = ?`, 4, "NaN", []any{math.NaN()}},
		{`a in ?`, 5, "needs a list", []any{"x"}},
		{`a in ?`, 5, "256 values", []any{make([]int, 1000)}},
		{strings.Repeat("(", 1<<20), MaxTerms, "nested", nil},
		{strings.Repeat("a = 1 or ", 100), 9*MaxTerms + 4, "64 tests", nil},
		{strings.Repeat("a.", 100), 0, "32 steps", nil},
	} {
		_, err := ParseFilter(c.text, c.args...)
		var mistake *SyntaxError
		require.ErrorAs(t, err, &mistake, c.reason)
		require.ErrorContains(t, err, c.reason)
		require.Equal(t, c.offset, mistake.Offset, c.reason)
	}
	_, err := ParseFilter(`a = ?`, make([]byte, MaxBytes))
	require.ErrorContains(t, err, "the limit is 65536")
}

func TestAnd(t *testing.T) {
	var all *Filter
	require.True(t, all.Match(Row{}))
	var err error
	for range MaxTerms {
		all, err = And(all, filterOf(t, `a = 1`))
		require.NoError(t, err)
	}
	require.Equal(t, MaxTerms+1, filterOf(t, all.String()).Cost())
	_, err = And(all, filterOf(t, `a = 1`))
	require.ErrorContains(t, err, "64 tests")
}

func TestMayMatch(t *testing.T) {
	for text, want := range map[string]bool{
		`a = 1`: true, `a != 1 and $sort_key = "s"`: true, `a = 1 or $sort_key = "t"`: true,
		`a = 1 and $sort_key = "t"`: false, `not (a = 1 or $hash_key = "h")`: false,
	} {
		require.Equal(t, want, filterOf(t, text).MayMatch([]byte("h"), []byte("s")), text)
	}
}

func TestStoredFormsNeverChange(t *testing.T) {
	p := pathsOf(t, "a", "b[0]", "c", "$sort_key")
	key, _ := p.AppendKey(nil, Row{SortKey: []byte{0}, Value: []byte(`{"a":12.3,"b":[-1]}`)})
	for want, got := range map[string][]byte{
		"01 0102 83 0001000161 01 040131 44 0200 0100":  filterOf(t, `a != 1 and $sort_key < $hash_key`).Encoded(),
		"02 04 0001000161 000200016201 0001000163 0200": p.Encoded(),
		"03 02 03 0001000161 022d31 02 0001000162 00":   updateOf(t, `a -= 1 remove b`).Encoded(),
		"04 0d 0402000161 8080808008 02 040131 040132":  filterOf(t, `size(a[*]) between 1 and 2`).Encoded(),
		"04 0c 0a00 01 050178":                          filterOf(t, `ends_with(nocase($sort_key), "X")`).Encoded(),
		"06 02 05 0001000161 0131 06 0001000161 0132":   updateOf(t, `add 1 to a remove 2 from a`).Encoded(),
		"06 01 07 0001000161 0131":                      updateOf(t, `a = if_not_exists(a, 1)`).Encoded(),
		"0402810d1f00 04007ff4ff 00 0500ff0001":         key,
	} {
		require.Equal(t, strings.ReplaceAll(want, " ", ""), hex.EncodeToString(got))
	}
}

func TestReadingDoesNotAllocate(t *testing.T) {
	f := filterOf(t, `address.city in ("Köln", 1) and total > 3 and contains(tags, true) and $value.in = 1`+
		` and nocase(items[*].sku) = "Y-2" and size(tags) = 3`)
	p, r, buf := pathsOf(t, "address.city", "total"), Row{Value: []byte(order)}, make([]byte, 0, 100)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		f.Match(r)
		p.AppendKey(buf, r)
		p.Project(buf, r.Value)
	}))
}

func BenchmarkMatch(b *testing.B) {
	for _, text := range []string{`status="paid"`, `total>500`, `comment="none"`, `status="open"`} {
		f, r := filterOf(b, text), Row{Value: []byte(order)}
		b.Run(text, func(b *testing.B) {
			for b.Loop() {
				f.Match(r)
			}
		})
	}
}
