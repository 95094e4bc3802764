package expr

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// untidyRows returns documents whose members a and b are missing, or have any type.
func untidyRows(t *testing.T) (rows []Row) {
	rnd := seed.Rand(t)
	values := strings.Fields(`0 2 null true "" "x" "2031-03-02" [] [1,"x"] [{"n":1},{}] {} {"n":2}`)
	for range 300 {
		members := []string{`"id":1`}
		for _, name := range []string{"a", "b"} {
			if i := rnd.IntN(len(values) + 2); i < len(values) {
				members = append(members, fmt.Sprintf("%q:%s", name, values[i]))
			}
		}
		rows = append(rows, Row{Value: []byte("{" + strings.Join(members, ",") + "}")})
	}
	return append(rows, Row{Value: []byte("7")}, Row{Value: []byte(`{"id":1,`)})
}

// requireSameOnServers requires that a built filter keeps its meaning when it is sent as text.
func requireSameOnServers(t *testing.T, f *Filter, rows []Row) {
	if f == nil {
		return
	}
	sent, err := ParseFilter(f.String())
	require.NoError(t, err, f.String())
	for _, r := range rows {
		require.Equal(t, f.Match(r), sent.Match(r), "%s on %s", f, r.Value)
	}
}

func TestFiltersBuiltFromTestsKeepTheirMeaning(t *testing.T) {
	rows := untidyRows(t)
	for _, text := range []string{
		`a != null`, `not (a != null or b > 1)`, `a not between 1 and 3`, `not (a < "2031-04-01")`, `a != $value.b`,
		`a * b != 4`, `not a`, `a[*] != 1`, `a[*].n is null`, `not contains(a, "x")`, `a not in (1, "x", true)`,
		`nocase(a) != "X"`, `time(a) != time(b)`, `coalesce(a, 0) != 2`, `2 in ($value.a, $value.b)`, `size(a) > 0`,
	} {
		f, err := ParseFilter(text)
		require.NoError(t, err, text)
		rebuilt := f.Replacing(func(_ int, test *Filter) *Filter { return test })
		for _, r := range rows {
			require.Equal(t, f.Match(r), rebuilt.Match(r), "%s on %s", text, r.Value)
		}
		for _, test := range f.Tests() {
			for _, built := range []*Filter{Not(rebuilt), test.Holds, test.Comparable, test.Empty} {
				requireSameOnServers(t, built, rows)
			}
		}
	}
}

func TestMayFailMatchesEveryRecordForWhichAnUpdateFails(t *testing.T) {
	rows := untidyRows(t)
	for _, text := range []string{
		`a = 1`, `a.n = 1`, `a[0] = 1`, `a += 1`, `a.n += 1`, `c = a * b`, `c = 1 / a`, `a = a + b`, `c = $value.a`,
		`c = coalesce(a * 2, 0)`, `c = coalesce(time(a), b)`, `a = max(a, b)`, `c = lower(a)`, `rename a to c`,
		`append 1 to a`, `remove 1 from a`, `remove a`, `a = 1, a.n = 2`, `a[*].m = a[*].n + 1`, `$expires = time(a)`,
		`c = case when a > 0 then b * 2 else 0 end`,
	} {
		u, err := ParseUpdate(text)
		require.NoError(t, err, text)
		mayFail := u.MayFail(Field{}.Member("id").Exists())
		requireSameOnServers(t, mayFail, rows)
		for _, r := range rows {
			_, fault := u.Apply(r)
			require.True(t, fault == NoFault || mayFail.Match(r), "%s on %s: %v", text, r.Value, fault)
		}
	}
	u, err := ParseUpdate(`a += 1, c = b * 2`)
	require.NoError(t, err)
	require.False(t, u.MayFail(Field{}.Member("id").Exists()).Match(Row{Value: []byte(`{"id":1,"b":2}`)}))
}
