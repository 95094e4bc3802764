package expr

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// updateOf returns an update that has been through its text and its encoded form.
func updateOf(tb testing.TB, text string, args ...any) *Update {
	tb.Helper()
	u, err := ParseUpdate(text, args...)
	require.NoError(tb, err, text)
	u, err = ParseUpdate(u.String())
	require.NoError(tb, err, text)
	u, err = DecodeUpdate(u.Encoded())
	require.NoError(tb, err, text)
	return u
}

func TestApply(t *testing.T) {
	for _, c := range [][3]string{
		{`{ "z" : 1.50, "a" : 2 }`, `a = 'x"'`, `{ "z" : 1.50, "a" : "x\"" }`},
		{`{ }`, `set a.b = [1], c += 2 append 3 to a.b, {} to d`, `{"a":{"b":[1,3]},"c":2,"d":[{}] }`},
		{`{"a":null,"b":null,"c":null}`, `a.x = 1, b -= 1, append 1 to c`, `{"a":{"x":1},"b":-1,"c":[1]}`},
		{`{"a":1, "b":2, "c":3}`, `remove a, c, d, b.x`, `{"b":2}`},
		{`{"a":[1,2,3]}`, `remove a[0], a[1] set a[9] = 4`, `{"a":[3,4]}`},
		{`[1]`, `remove $value[0]`, `[]`},
		{`{"a":0.1,"b":9223372036854775807,"c":1e2}`, `a += 0.2, b += 1, c -= 100.05`, `{"a":0.3,"b":9223372036854775808,"c":-0.05}`},
		{`{}`, `z -= 0, y += 1e2, n = n - 0.50, add -= 1`, `{"z":0,"y":100,"n":-0.5,"add":-1}`},
		{`{"a":[1, "x"]}`, `add 1.0 to a, "1" to a, "1" to a, null to b.c`, `{"a":[1, "x","1"],"b":{"c":[null]}}`},
		{`{"a":[1,[1],1e0],"b":["x"],"c":null}`, `remove 1 from a, "x" from b, 1 from c, 1 from d`,
			`{"a":[[1]],"b":[],"c":null}`},
		{`{"a":0,"b":null}`, `a = if_not_exists(a, 1), b = if_not_exists(b, 2), c = if_not_exists(c, [])`,
			`{"a":0,"b":2,"c":[]}`},
		{``, `a += 1`, `{"a":1}`},
	} {
		r := Row{Value: []byte(c[0]), Absent: c[0] == ""}
		got, fault := updateOf(t, c[1]).Apply(r)
		require.Equal(t, NoFault, fault, c[1])
		require.Equal(t, c[2], string(got))
		require.Equal(t, c[0], string(r.Value))
	}
}

func TestFaults(t *testing.T) {
	r := Row{Value: []byte(`{"t":"1","l":[],"big":1e200,"huge":1e999999,"d":1,"d":2}`)}
	for text, want := range map[string]Fault{
		`t += 1`: NotNumber, `append 1 to t`: NotArray, `t.a = 1`: NoParent, `l[0].a = 1`: NoParent, `x[0] = 1`: NoParent,
		`big += 1`: OutOfRange, `huge += 1`: OutOfRange, `remove d`: Ambiguous,
		`add 1 to t`: NoElements, `remove "1" from t`: NoElements,
	} {
		_, fault := updateOf(t, text).Apply(r)
		require.Equal(t, want, fault, text)
	}
	_, fault := updateOf(t, `a = 1`).Apply(Row{})
	require.Equal(t, NotJSON, fault)
}

func TestInvalidUpdates(t *testing.T) {
	for text, want := range map[string]string{
		``: "expected a path", `a = 1,`: "expected a path", `a = 1 b = 2`: "a comma", `a -= "1"`: "need a number",
		`$value = 1`: "whole value", `a = "\xff"`: "UTF-8", `append 1 a`: `"to"`, strings.Repeat("a = 1,", 70): "64 actions",
		`remove a[*]`: "[*]", `add {} to a`: "compared", `remove $value`: "whole value",
		"a = " + strings.Repeat("[", MaxNesting) + strings.Repeat("]", MaxNesting): "nested",
	} {
		_, err := ParseUpdate(text)
		require.ErrorContains(t, err, want)
	}
}

func BenchmarkUpdate(b *testing.B) {
	encoded, r := updateOf(b, `status = ?`, "paid").Encoded(), Row{Value: []byte(order)}
	for b.Loop() {
		u, err := DecodeUpdate(encoded)
		if err != nil {
			b.Fatal(err)
		}
		u.Apply(r)
	}
}

func TestParametersAreCountedAsTheParserTakesThem(t *testing.T) {
	for text, want := range map[string]int{
		`a = 1`: 0, `a[?] = ?, b += ?`: 3, `a = "?\"?", b = ?`: 1, `a = '"?', b = "'\\", c = ?`: 1, `a = {"?": ["?"]} append ? to b`: 1,
	} {
		require.Equal(t, want, Parameters(text), text)
		_, err := ParseUpdate(text, []any{1, 1, 1}[:want]...)
		require.NoError(t, err, text)
	}
}

func TestShiftedRemovalsAreNoticed(t *testing.T) {
	for text, want := range map[string]bool{
		`remove l[1], l[2]`: false, `remove l[1] remove l[2]`: true, `remove l[0] set l[0].a = 1`: true,
		`remove l[2], l[1]`: false, `remove l[1], m[2], l`: false, `l[1] = 1 remove l[2]`: false,
	} {
		require.Equal(t, want, updateOf(t, text).ShiftedRemoval(), text)
	}
}

func TestFieldParametersLearnTheirFields(t *testing.T) {
	convert := func(members []string, _ any) any { return strings.Join(members, "/") }
	one, list := FieldParameter{"v", convert}, FieldParameter{[]string{"v"}, convert}
	f := filterOf(t, `a[*].b = ? or c[?] in ? or $sort_key = ? or $value in ?`, one, one, list, one, list)
	require.Equal(t, `a[*].b = "a/b" or c.v in ("c/v") or $sort_key = "v" or $value in ("v")`, f.String())
	require.Equal(t, `a[*].b = ? or c.v in (?) or $sort_key = ? or $value in (?)`, f.Shape())
	u := updateOf(t, `a = ? append ? to b[?] set c = ?`, one, FieldParameter{"\xff", convert}, one, one)
	require.Equal(t, `set a = "a", append "b/v" to b.v, set c = "c"`, u.String())
}
