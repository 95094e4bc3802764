package expr

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/seed"
)

var testNow = time.Date(2031, 3, 2, 10, 0, 0, 250e6, time.UTC)

func testEnv() Env {
	return Env{NowMS: uint64(testNow.UnixMilli()), MaxValue: 1 << 20, Spend: func(int) bool { return true }}
}

const computedDoc = `{"n":6,"h":0.50,"z":0,"nil":null,"s":"\u0041b","o":{ "l" : [1e0, 2] },"yes":true,"big":9e399,` +
	`"at":"2031-03-02T12:00:00+02:00","late":"2031-03-02 11:00Z","day":"2031-02-28"}`

// computed returns the JSON that the update stores in the field x of computedDoc, or "" if x stays missing.
func computed(t *testing.T, text string, args ...any) (string, Fault) {
	return computedBy(t, false, text, args...)
}

func computedBy(t *testing.T, former bool, text string, args ...any) (string, Fault) {
	r := Row{HashKey: []byte("\xff"), SortKey: []byte(`a"b`), Value: []byte(computedDoc), Former: former}
	out, fault := updateOf(t, text, args...).Run(r, testEnv())
	require.Equal(t, computedDoc, string(r.Value))
	return string(Extract(pathsOf(t, "x"), 0, Row{Value: out.Value})), fault.Plain()
}

func TestTerms(t *testing.T) {
	for term, want := range map[string]string{
		`$value.h`: `0.50`, `$value.s`: `"\u0041b"`, `$value.o`: `{ "l" : [1e0, 2] }`, `$value.o.l[0]`: `1e0`,
		`$value.nil`: `null`, `$value.none`: ``, `$sort_key`: `"a\"b"`, `$expires`: ``,
		`size(o.l)`: `2`, `size(n)`: ``, `size($hash_key)`: `1`, `nocase(s)`: `"ab"`, `nocase(h)`: `0.50`,

		`n + h * 2`: `7`, `(n + h) * 2`: `13`, `n - h - 1`: `4.5`, `n - (h - 1)`: `6.5`, `n/4/3`: `0.5`, `n * -1`: `-6`,
		`z * -1`: `0`, `z / n`: `0`, `2/3`: `0.6666666666666667`, `-2 / 3`: `-0.6666666666666667`,
		`200 / 3`: `66.6666666666666667`, `2 / 3000`: `0.0006666666666666667`, `1.0000000000000001 * h`: `0.5000000000000001`,
		`n + none`: ``, `nil * 2`: ``, `none / z`: ``, `x + n`: `6`, `x - n - 1`: `-7`, `n - x`: `6`, `x * n`: ``,

		`min(n, h)`: `0.50`, `max(n, 6.0)`: `6`, `min(6.0, n)`: `6.0`, `max(none, h)`: `0.50`, `max(n, nil)`: `6`,
		`min(nil, none)`: ``, `max(s, "B")`: `"B"`, `max(at, late)`: `"2031-03-02 11:00Z"`,
		`if_not_exists(nil, $value.n)`: `6`, `if_not_exists(n, 1 / z)`: `6`, `if_not_exists(none, [1])`: `[1]`,

		`now()`:                   `"2031-03-02T10:00:00.250000000Z"`,
		`time(at, "day")`:         `"2031-03-02T00:00:00.000000000Z"`,
		`day + 1d12h`:             `"2031-03-01T12:00:00.000000000Z"`,
		`time(at) - n * 1m + 1ms`: `"2031-03-02T09:54:00.001000000Z"`,
		`now() - 0.2500000019`:    `"2031-03-02T09:59:59.999999999Z"`,
		`"2031-01-01" + 1.5w`:     `"2031-01-11T12:00:00.000000000Z"`,
		`min(day, at) + 1s`:       `"2031-02-28T00:00:01.000000000Z"`,
		`time(nil) + 1d`:          ``, `now() + none`: ``,
	} {
		got, fault := computedBy(t, true, "x = "+term)
		require.Equal(t, NoFault, fault, term)
		require.Equal(t, want, got, term)

		got, fault = computed(t, "x = "+term)
		require.Equal(t, want == "", fault == NoOperand || fault == NotString, term)
		require.Equal(t, want, got, term)
	}
}

func TestFaultsOfTerms(t *testing.T) {
	for term, want := range map[string]Fault{
		`s + 1`: NotNumber, `1 * yes`: NotNumber, `now() + s`: NotNumber, `n / z`: ZeroDivisor,
		`big * 100`: OutOfRange, `big + h`: OutOfRange, `1e-300 / big`: OutOfRange, `now() + big`: OutOfRange,
		`now() + 420000w`: OutOfRange, `now() - 110000w`: OutOfRange,
		`time(s)`: NotTime, `n + 1d`: NotTime, `$hash_key`: NotText,
		`min(n, s)`: NotComparable, `max(o, o)`: NotComparable, `max(none, yes)`: NotComparable,
	} {
		_, fault := computed(t, "x = "+term)
		require.Equal(t, want, fault, term)
	}
	deep := Row{Value: []byte(`{"a":` + strings.Repeat("[", MaxNesting-1) + strings.Repeat("]", MaxNesting-1) + "}")}
	for text, want := range map[string]Fault{`b = $value.a`: NoFault, `b.c = $value.a`: TooDeep} {
		_, fault := updateOf(t, text).Apply(deep)
		require.Equal(t, want, fault, text)
	}
}

func TestDurationParameterCountsSecondsOnlyBesideATime(t *testing.T) {
	for _, arg := range []any{90 * time.Minute, FieldParameter{Value: 90 * time.Minute}, 5400} {
		got, _ := computed(t, `x = time(day) + ?`, arg)
		require.Equal(t, `"2031-02-28T01:30:00.000000000Z"`, got)
	}
	got, _ := computed(t, `x = time(day) - ?`, time.Duration(0))
	require.Equal(t, `"2031-02-28T00:00:00.000000000Z"`, got)
	got, _ = computed(t, `x += ?`, time.Second)
	require.Equal(t, `1000000000`, got)
}

func TestComputedActions(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a": 1.0, "b": 2, "c": 3}`, `rename a to b`, `{"b": 1.0, "c": 3}`},
		{`{"b":2}`, `rename a to b`, `{"b":2}`},
		{`{"a":{"x":null},"b":1}`, `rename b to c, a.x to b set d = 1`, `{"a":{},"c":1,"b":null,"d":1}`},
		{`{"a":3,"b":2}`, `a *= b + 1, b /= 4`, `{"a":9,"b":0.5}`},
		{`{"a":[1,2]}`, `a[0] *= 2, a[1] *= 2, b += 1`, `{"a":[2,4],"b":1}`},
		{`{"rename":1,"min":1}`, `rename = rename + 1, min = min + 1`, `{"rename":2,"min":2}`},
		{`{"rename":1}`, `remove a, rename add 1 to l`, `{"l":[1]}`},
		{``, `id = $sort_key`, `{"id":"s"}`},
	} {
		got, fault := updateOf(t, c[1]).Apply(Row{SortKey: []byte("s"), Value: []byte(c[0]), Absent: c[0] == ""})
		require.Equal(t, NoFault, fault, c[1])
		require.Equal(t, c[2], string(got), c[1])
	}
}

func TestInvalidTermsNameTheirPlace(t *testing.T) {
	// ^ marks the place.
	for text, want := range map[string]string{
		`a = ^eu-west-1`: "for a string", `a = ^2031-10-15`: "for a string", `a = ^10/15/2031`: "for a string",
		`a = ^Europe/Oslo`: "for a string", `a = ^image/svg+xml`: "for a string",
		`a = ^30d`: "only be added", `a = b * ^"2"`: "need a number", `a = b / ^0.0`: "zero", `a = b + ^1e401`: "exponent",
		`a = 1d + ^now()`: "a time can only", `a = ^now() * 2`: "a time can only", `a = ^size(b) + 1d`: "expected a time",
		`a = min(b, ^true)`: "two numbers", `a = ^sqrt(b)`: "unknown function", `^a = b[*] + 1`: "[*]", `^a = $value`: "whole",
		`a = if_not_exists(^"a", 0)`: "expected a field", `a = (b + 1^`: `")"`, `a = now() + ^01d`: "invalid duration",
		`a = 1, ^b = a + 1`: "earlier action", `a.x = 1, ^b = size(a)`: "earlier", `remove l[0] set ^b = l[1] * 2`: "earlier",
		`rename a to b, ^b to c`: "earlier", `rename ^a to a.b`: "contain", `rename ^a[0] to b`: "positions",
		`rename ^$expires to b`: "members", `rename a ^b`: `"to"`,
		`$expires = ^3600`: "expected a time", `$expires = ^never`: "remove $expires",
		`$expires = ^"soon"`:    "expected a time",
		`append ^1 to $expires`: "set or removed", `^$expires.a = 1`: "cannot be followed", `a = ^size($expires)`: "is time",
	} {
		_, err := ParseUpdate(strings.Replace(text, "^", "", 1))
		var syntax *SyntaxError
		require.ErrorAs(t, err, &syntax, text)
		require.Contains(t, syntax.Reason, want, text)
		require.Equal(t, strings.Index(text, "^"), syntax.Offset, text)
	}
}

func TestUpdatesOfEarlierReleasesKeepTheirVerbs(t *testing.T) {
	for _, text := range []string{
		`a = 1`, `a = "2031-03-02"`, `a += 1e2`, `a -= -1`, `a=a-1`, `a = $value.a + 1`,
		`a = if_not_exists(a, [])`, `remove a`,
	} {
		require.LessOrEqual(t, EncodedLevel(updateOf(t, text).Encoded()), release.Arrays.Level(), text)
	}
}

func TestQuotedNameInAFunctionIsNotTakenForAString(t *testing.T) {
	for sql, want := range map[string]string{
		`"a b" = if_not_exists("a b", "x")`:         `set $value["a b"] = if_not_exists($value["a b"], "x")`,
		`n = if_not_exists("a b".c, 0) + 1`:         `set n = if_not_exists($value["a b"].c, 0) + 1`,
		`a = max(a, 'x'), b = min(b, "2031-03-02")`: `set a = max($value.a, "x"), set b = min($value.b, "2031-03-02")`,
	} {
		u, err := ParseSQLUpdate(sql)
		require.NoError(t, err, sql)
		require.Equal(t, updateOf(t, want).Encoded(), u.Encoded(), sql)
	}
	_, err := ParseSQLUpdate(`"last seen" = max("last seen", now())`)
	require.ErrorContains(t, err, `$value["last seen"]`)
}

func TestOptionalParameter(t *testing.T) {
	for arg, want := range map[any]string{nil: `6`, "a": `"a"`} {
		got, _ := computed(t, `x = if_not_exists(?, $value.n)`, arg)
		require.Equal(t, want, got)
	}
}

func TestIdempotenceOfTerms(t *testing.T) {
	for text, want := range map[string]bool{
		`rename a to b`: true, `b = a * 2`: true, `a = max(a, b)`: true, `remove $expires`: true,
		`$expires = min($expires, time(at) + 30d)`: true,

		`a *= 2`: false, `a = now()`: false, `rename b to c, a to b`: false, `b = a * 2, a = 1`: false,
		`b = $value.a remove a.x`: false, `b = 1 rename a to b`: false, `a = max(a * 2, 1)`: false, `$expires += 1d`: false,
	} {
		require.Equal(t, want, updateOf(t, text).Idempotent(), text)
	}
}

func TestEncodingOfTerms(t *testing.T) {
	const a, one = "\x02\x00\x01\x00\x01a", "\x01\x011"
	for text, operand := range map[string]string{
		`$value.a`: a, `a + 1`: "\x03" + a + one, `a - 1`: "\x04" + a + one, `a * 1`: "\x05" + a + one,
		`a / 1`: "\x06" + a + one, `min(a, 1)`: "\x07" + a + one, `max(a, 1)`: "\x08" + a + one,
		`if_not_exists(a, 1)`: "\x09" + a + one, `now() + 1s`: "\x0b\x0a" + one, `$expires`: "\x02\x03\x00",
	} {
		want := fmt.Sprintf("\x0a\x01\x08\x00\x01\x00\x01x%c%s", len(operand), operand)
		require.Equal(t, want, string(updateOf(t, "x = "+text).Encoded()), text)
		for _, invalid := range []string{"\x06" + want[1:], want[:len(want)-1]} {
			_, err := DecodeUpdate([]byte(invalid))
			require.ErrorIs(t, err, ErrEncoding, text)
		}
	}
	require.Equal(t, "\x0a\x01\x02\x03\x00\x00", string(updateOf(t, "remove $expires").Encoded()))
	require.Equal(t, []Fault{8, 9, 10, 11, 12}, []Fault{ZeroDivisor, NotTime, NotComparable, TooDeep, NotText})
	require.Equal(t, []int{256, 4096, 16}, []int{MaxNodes, nodeWork, minDigits})
}

func TestLimitOnNodes(t *testing.T) {
	longest := "x = a" + strings.Repeat(" * a", MaxNodes/2-1) + ", y = now()"
	u := updateOf(t, longest)
	for _, text := range []string{longest + ", z = now()", "x = " + strings.Repeat("(", 1<<20)} {
		_, err := ParseUpdate(text)
		require.ErrorContains(t, err, "at most 256 operands")
	}
	_, err := DecodeUpdate(encodeUpdate(append(u.actions, u.actions[1])))
	require.ErrorIs(t, err, ErrEncoding)
}

func TestDoublingCopiesEndAtTheLimits(t *testing.T) {
	var copies []string
	for i := range MaxTerms {
		copies = append(copies, fmt.Sprintf("a.c%d = $value.a", i))
	}
	// The parser rejects these actions together, but a client can encode them.
	var actions []action
	for _, text := range copies {
		actions = append(actions, updateOf(t, text).actions...)
	}
	u, err := DecodeUpdate(encodeUpdate(actions))
	require.NoError(t, err)
	r := Row{Value: []byte(`{"a":{}}`)}
	env := testEnv()
	spent := 0
	_, fault := u.Run(r, env)
	require.Equal(t, TooLarge, fault)
	env.Spend = func(work int) bool {
		spent += work
		return spent < 1<<20
	}
	_, fault = u.Run(r, env)
	require.Equal(t, TooMuch, fault)
}

func TestRenameOfAFieldThatFillsTheValue(t *testing.T) {
	r, env := Row{Value: []byte(`{"a":"` + strings.Repeat("x", 1000) + `"}`)}, testEnv()
	env.MaxValue = len(r.Value)
	for text, want := range map[string]Fault{
		`rename a to b`: NoFault, `rename a to bb`: TooLarge, `b = $value.a`: TooLarge,
	} {
		_, fault := updateOf(t, text).Run(r, env)
		require.Equal(t, want, fault, text)
	}
}

func TestWorkOfAComputedUpdate(t *testing.T) {
	u := updateOf(t, `x = size(a) + 1 remove b`)
	env := testEnv()
	spent := []int{}
	env.Spend = func(work int) bool {
		spent = append(spent, work)
		return true
	}
	_, fault := u.Run(Row{HashKey: []byte("h"), SortKey: []byte("s"), Value: []byte(`{"a":[]}`)}, env)
	require.Equal(t, NoFault, fault)
	require.Equal(t, []int{3*4096 + 9*(2+8+10), 2 * (2 + 14)}, spent)
	require.Equal(t, 1, u.Cost())
}

// rationalTerm is the text of a generated term, with its exact result. The result is nil if it is missing.
type rationalTerm struct {
	text        string
	want        *big.Rat
	zeroDivisor bool
}

func randomNumber(random *rand.Rand) string {
	return fmt.Sprintf("%de%d", (random.Int64N(2e18)-1e18)>>random.IntN(64), random.IntN(13)-8)
}

func randomTerm(random *rand.Rand, fields map[string]string, depth int) rationalTerm {
	if depth == 0 {
		name := fmt.Sprint("f", len(fields))
		if random.IntN(12) == 0 {
			return rationalTerm{text: "none"}
		}
		fields[name] = randomNumber(random)
		want, _ := new(big.Rat).SetString(fields[name])
		return rationalTerm{text: name, want: want}
	}
	a, b := randomTerm(random, fields, random.IntN(depth)), randomTerm(random, fields, random.IntN(depth))
	operator := []string{"+", "-", "*", "/", "min", "max"}[random.IntN(6)]
	out := rationalTerm{text: fmt.Sprintf("(%s %s %s)", a.text, operator, b.text)}
	out.zeroDivisor = a.zeroDivisor || b.zeroDivisor
	switch {
	case len(operator) > 1:
		out.text, out.want = fmt.Sprintf("%s(%s, %s)", operator, a.text, b.text), a.want
		if a.want == nil || (b.want != nil && (b.want.Cmp(a.want) > 0) == (operator == "max")) {
			out.want = b.want
		}
	case a.want == nil || b.want == nil:
	case operator == "+":
		out.want = new(big.Rat).Add(a.want, b.want)
	case operator == "-":
		out.want = new(big.Rat).Sub(a.want, b.want)
	case operator == "*":
		out.want = roundedRat(new(big.Rat).Mul(a.want, b.want))
	case b.want.Sign() == 0:
		out.zeroDivisor = true
	default:
		out.want = roundedRat(new(big.Rat).Quo(a.want, b.want))
	}
	return out
}

// roundedRat keeps 16 decimals, or 16 significant digits if that is more. FloatString rounds halves away from zero.
func roundedRat(x *big.Rat) *big.Rat {
	decimals, scaled := 16, new(big.Rat).Abs(x)
	for ; x.Sign() != 0 && scaled.Cmp(big.NewRat(1, 10)) < 0; decimals++ {
		scaled.Mul(scaled, big.NewRat(10, 1))
	}
	rounded, _ := new(big.Rat).SetString(x.FloatString(decimals))
	return rounded
}

func TestGeneratedTermsAgreeWithRationalNumbers(t *testing.T) {
	random := seed.Rand(t)
	for range 2000 {
		fields := map[string]string{}
		term := randomTerm(random, fields, 1+random.IntN(2))
		doc := `{"none":null`
		for name, number := range fields {
			doc += fmt.Sprintf(",%q:%s", name, number)
		}
		out, fault := updateOf(t, "x = "+term.text).Apply(Row{Value: []byte(doc + "}")})
		if term.zeroDivisor {
			require.Equal(t, ZeroDivisor, fault, "%s in %s", term.text, doc)
			continue
		}
		require.Equal(t, term.want == nil && term.text != "none", fault.Plain() == NoOperand, "%s in %s", term.text, doc)
		got, _ := new(big.Rat).SetString(string(Extract(pathsOf(t, "x"), 0, Row{Value: out})))
		require.Equal(t, fmt.Sprint(term.want), fmt.Sprint(got), "%s in %s", term.text, doc)
	}
}

func TestGeneratedTimesAgreeWithPackageTime(t *testing.T) {
	random := seed.Rand(t)
	for range 1000 {
		at := time.Unix(random.Int64N(1e11), random.Int64N(1e9)).UTC()
		d := time.Duration(random.Int64() >> random.IntN(64))
		for operator, want := range map[string]time.Time{"+": at.Add(d), "-": at.Add(-d)} {
			got, fault := computed(t, "x = ? "+operator+" ?", at, d)
			require.Equal(t, NoFault, fault)
			require.Equal(t, want.Format(`"2006-01-02T15:04:05.000000000Z"`), got, "%v %s %v", at, operator, d)
		}
	}
}

func FuzzComputedUpdate(f *testing.F) {
	for _, text := range []string{
		`x = max(n, h) / (size(o.l) - 1), n *= 2 rename s to t`, `y = if_not_exists(nil, $sort_key), n -= h`,
		`$expires = min($expires, at + n * 1d), x = now() - 1h`, `remove $expires`,
	} {
		f.Add(text, updateOf(f, text).Encoded(), []byte(computedDoc))
	}
	f.Fuzz(func(t *testing.T, text string, encoded, doc []byte) {
		r := Row{Value: doc, Expire: 1}
		if u, err := ParseUpdate(text); err == nil {
			want, _ := u.Apply(r)
			got, _ := updateOf(t, text).Apply(r)
			require.Equal(t, want, got)
		}
		if u, err := DecodeUpdate(encoded); err == nil && isJSON(doc, MaxNesting) {
			out, fault := u.Apply(r)
			require.Equal(t, fault == NoFault, isJSON(out, MaxNesting))
		}
	})
}
