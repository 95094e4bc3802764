package ael

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// mistakes holds filters in which ‸ marks the position of the error, with a part of its message.
const mistakes = `
$.a > ‸ → expected an operand, found the end of the text
$.a ‸= 1 → use == to compare
$.a > 1 ‸&& true → expected and
‸!$.a → expected not(...)
‸age > 1 → write $.age for a bin
$.a == ‸?0 → placeholder
$.a == ‸'x → unterminated string
$.a == 'x‸\q' → unknown escape
$.a == ‸x'abc' → even number
$.a == ‸b64'AQI' → multiple of four
$.a == ‸9223372036854775808 → 64 bits
$.a == ‸.5 → expected an operand
$.a == 5‸. → parentheses
$.a == 1‸e5 → expected an operator
true ‸/* a → unterminated comment
1 < $.a ‸< 3 → cannot be chained
($.a > 1‸ → expected ")"
not ‸$.a → expected "("
$.‸in == 1 → reserved word
$.‸abcdefghijklmnop == 1 → 1 to 15 bytes
$.a.‸1.2 == 1 → expected a step
$.a:‸VECTOR == 1 → expected a type
$.a:‸int == 1 → unknown type
$.a:LOCAL ‸== 1 → a type after :LOCAL
$.a:INT:‸FLOAT == 1 → only one type
‸$.a == $.b → cannot infer the type of bin a
‸$.a + $.b > $.c → cannot infer
‸$.m.k == $.m.j → the value that this path reads
‸$.key() == $.key() → cannot infer
1 + ‸2.0 > 1 → expected INT, found FLOAT
$.a > 1 and $.a == ‸'x' → expected INT, found STRING
$.a == ‸NIL → expected a value, found NIL
‸$.a + 1 → expected BOOL, found INT
‸2 ** 2.0 > 1.0 → expected FLOAT
1 in ‸'a' → expected LIST
$.a in [1, ‸$.b] → expected a literal
$.a in [1,‸] → expected a literal
$.a in ‸[2, 1]:SORTED → ascending
$.a == {a: 1, ‸'a': 2} → duplicate key
$.a == {‸1.5: 1} → expected a key
‸${x} → undefined variable
let(x = 1) then (let(‸x = 2) then (true)) → already defined
when(true => true‸) → "default"
when(true => true, default => ‸1) → expected BOOL
$.s =~ ‸'a' → expected a regular expression
$.s =~ /a/‸g → unknown flag
$.s =~ ‸/a(?=b)/ → look-around
$.s =~ ‸/^[a-z&&[^aeiou]]+$/ → nested sets
$.s.regexReplace(replace: ‸'$2', pattern: /(a)/) == '' → the group 2, which the pattern does not have
geoCompare($.g, geoJson(‸'{}')) → expected GeoJSON
$.digestModulo(‸0) == 1 → low 32 bits
$.‸TTL() > 1 → expected ttl()
$.setName()‸.isUpper() → parentheses
‸exclusive(true) → missing argument
pow(‸2.0, 2.0) > 1.0 → expected pow(base: a value, exponent: a value)
$.s.substr(from: 1, ‸from: 2) == '' → repeated argument
$.s.replace(find: ‸$.t, replace: '') == '' → expected a literal
$.a.‸get(type: INT) > 1 → a suffix such as :INT
$.m.k.setTo(1).‸k == 1 → expected a method
$.l.count()‸:INT > 1 → takes no type
‸$.l.count() > 1 → such as :LIST
$.m.k.‸type() == 1 → expected a bin
$.m.k == 1 and $.m.‸[0] == 1 → expected LIST, found MAP
$.l.‸[!1] == 1 → range or an enumeration
$.l.[‸1:-1] == [] → both negative
$.l.[‸:-1] == [] → both negative
$.l.[1‸,2] == [] → expected "]"
$.l.[#‸:1~2] == [] → start of the relative range
$.l.[#‸-1:9223372036854775807~2] == [] → at most
$.l.‸[0:1]:INT == 1 → expected INT, found LIST
$.l.[0:1].‸getKeys() == [] → in a map
$.m.k.‸getTree() == {} → expected *
$.l:LIST.*.‸getRanks() == [] → cannot follow a selection
$.l:LIST.*‸&[?(true)] == [] → before &[?(
$.l.‸[0:1].append(1) == [] → selects one element
‸@ > 1 → only allowed in a filter
$.l:LIST.*[?(@ > ‸$.a)] == [] → cannot use bins
$.l:LIST.*[?(@.*[?(‸true)] == [])] == [] → another filter
$.l:LIST.*[?(@:INT‸.toString() == '')] == [] → parentheses
$.l.[0].‸update(1) == [] → expected MAP
$.l.[#0].‸setTo(1) == [] → a map key or a list index
$.m.k.‸setTo(1):ADD_UNIQUE == {} → expected a list
$.l.append(1):‸PARTIAL == [] → misplaced flag
$.l.append(1):NO_FAIL:‸NO_FAIL == [] → duplicate
$.l.‸sort():NO_FAIL == [] → needs a path
$.s.‸upper():NO_FAIL == '' → needs a path
$.l:‸SORTED.[0] == 1 → misplaced flag
$.l:‸SORTED.[0].setTo(1) == [] → cannot create a list
$.l:SORTED:‸UNSORTED.append(1) == [] → only one order
$.l:SORTED.append(1) == ‸$.l:UNSORTED.append(1) → the same order
$.m.k:‸SORTED.setTo(1) == {} → misplaced flag
$.m.k.‸bitNot(offset: 0, size: 1) == {} → cannot change a value inside
$.h.‸hllAdd([], minHashBits: 4).hllCount() > 1 → indexBits
`

func TestMistakes(t *testing.T) {
	for _, row := range rows(mistakes) {
		before, after, _ := strings.Cut(row[0], "‸")
		_, err := Compile(before+after, Filter)
		var mistake *Error
		if assert.ErrorAs(t, err, &mistake, row[0]) {
			assert.Contains(t, mistake.Message, row[1], row[0])
			assert.Equal(t, len(before), mistake.Offset, "%s: %v", row[0], err)
		}
	}
}

func TestErrorsNameLineAndColumn(t *testing.T) {
	_, err := Compile("$.a > 1 and\n'é' == 12", Filter)
	require.Equal(t, &Error{Offset: 20, Length: 2, Line: 2, Column: 8,
		Message: "type mismatch: expected STRING, found INT"}, err)
	require.EqualError(t, err, "line 2, column 8: type mismatch: expected STRING, found INT")
	_, err = Compile("$.a == '\xff'", Filter)
	require.ErrorContains(t, err, "not valid UTF-8")
}

func TestLimitsAndMemory(t *testing.T) {
	skip.IfShort(t)
	repeat := strings.Repeat
	variables := func(n int) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, ",v%d=1", i)
		}
		return "let(" + text.String()[1:] + ") then (true)"
	}
	var keys strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&keys, "%d:1,", i)
	}
	for _, c := range []struct{ text, refusal string }{
		{"true" + repeat(" ", MaxBytes-4), ""},
		{"true" + repeat(" ", MaxBytes-3), "at most 1048576 bytes"},
		{repeat("(", 511) + "true" + repeat(")", 511), ""},
		{repeat("(", MaxBytes), "512 levels"},
		{repeat("~", MaxBytes), "512 levels"},
		{"1" + repeat("%1", 500_000), "512 levels"},
		{"1.0" + repeat("**1.0", 200_000), "512 levels"},
		{"$.s" + repeat(".trim()", 100_000), "512 levels"},
		{repeat("not(", 64) + "true" + repeat(")", 64), ""},
		{repeat("not(", 65) + "true" + repeat(")", 65), "64 levels"},
		{"''" + repeat("+''", 1000) + "==''", "64 levels"},
		{"$.a==" + repeat("[", 64) + repeat("]", 64), ""},
		{"$.a==" + repeat("[", 1_000_000), "64 levels"},
		{"$.a" + repeat(".k", 64) + "==1", ""},
		{"$.a" + repeat(".k", 65) + "==1", "64 steps"},
		{"$.a>1" + repeat(" and $.b.k>1", 15_000), ""},
		{"1" + repeat("+1", 49_000) + ">$.a", ""},
		{"1" + repeat("+1", 500_000), "100000 operands"},
		{"$.a.{@1" + repeat(",1", 99_000) + "}.exists()", ""},
		{"$.a in [1" + repeat(",1", 500_000) + "]", ""},
		{"$.a in [[]" + repeat(",{}", 200_000) + "]", ""},
		{"$.a == {" + keys.String() + "a:1}", ""},
		{"$.a in [1.0" + repeat(",1.0", 200_000) + "]", "smaller than 1048576 bytes"},
		{variables(1024), ""},
		{variables(1025), "1024 variables"},
		{"$.a==" + repeat("0", 64), "63 characters"},
		{"$.a." + repeat("k", 256), "255 bytes"},
	} {
		name := c.text[:20]
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reserved := 0
		p, err := CompileWithin(c.text, Query, release.Latest, func(bytes int) bool {
			reserved += bytes
			return true
		})
		runtime.ReadMemStats(&after)
		assert.LessOrEqual(t, int(after.TotalAlloc-before.TotalAlloc), 32<<10+reserved, name)
		if c.refusal != "" {
			assert.ErrorContains(t, err, c.refusal, name)
		} else if assert.NoError(t, err, name) {
			_, code := bins.NewFilter(p.Expression)
			assert.Equal(t, bins.OK, code, name)
		}
	}
}

func TestRefusedReservationEndsTheCompilation(t *testing.T) {
	for granted := range 3 {
		_, err := CompileWithin("true"+strings.Repeat(" or true", 100), Filter, release.Latest, func(int) bool {
			granted--
			return granted >= 0
		})
		require.ErrorIs(t, err, ErrNoMemory)
	}
}

func TestPatternsShareOneBudget(t *testing.T) {
	skip.IfShort(t)
	different := func(terms int) string {
		text := "false"
		for i := range terms {
			text += fmt.Sprintf(" or $.s =~ /[^a]{900}%d/", i)
		}
		return text
	}
	for _, level := range []int32{release.Aerospike82.Level(), release.Latest} {
		_, err := CompileWithin(different(10), Filter, level, func(int) bool { return true })
		require.NoError(t, err)
		_, err = CompileWithin(different(3000), Filter, level, func(int) bool { return true })
		require.ErrorContains(t, err, "too costly")
	}
	mustCompile(t, "false"+strings.Repeat(" or $.s =~ /[^a]{900}/", 3000), Filter)
}

// checkText requires that a text is either refused at a position inside it, or accepted by the evaluator.
func checkText(t *testing.T, text string) (valid bool) {
	_, _ = Compile(text, Query) // must not panic
	p, err := Compile(text, Value)
	if err != nil {
		var mistake *Error
		require.ErrorAs(t, err, &mistake)
		require.GreaterOrEqual(t, mistake.Length, 0, text)
		require.LessOrEqual(t, mistake.Offset+mistake.Length, len(text), text)
		return false
	}
	const mayFail = "\x10" // an unknown result is no error, but an invalid expression is
	op := bins.Op{Code: bins.OpExpRead, Name: "result", Value: []byte("\x92" + string(p.Expression) + mayFail)}
	_, _, code := bins.Apply(sampleRecord(), []bins.Op{op}, bins.Env{})
	require.Contains(t, []uint8{bins.OK, bins.TooBig}, code, "%s compiles to %s", text, show(p.Expression))
	return true
}

func seedTexts() (texts []string) {
	for _, row := range slices.Concat(rows(emitted), rows(mistakes)) {
		texts = append(texts, strings.ReplaceAll(row[0], "‸", ""))
	}
	return texts
}

func FuzzCompile(f *testing.F) {
	for _, text := range seedTexts() {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { checkText(t, text) })
}

// TestSplicedTexts joins the start of one text to the end of another. That reaches the checker and
// the emitter far more often than changes of single bytes do.
func TestSplicedTexts(t *testing.T) {
	r, texts := seed.Rand(t), seedTexts()
	valid := 0
	cut := func(text string) int {
		at := r.IntN(len(text))
		if n := strings.IndexAny(text[at:], ".: "); n >= 0 {
			return at + n
		}
		return len(text)
	}
	for range 10_000 {
		a, b := texts[r.IntN(len(texts))], texts[r.IntN(len(texts))]
		text := a[:cut(a)] + b[cut(b):]
		if checkText(t, text) {
			valid++
			texts = append(texts, text)
		}
	}
	require.Greater(t, valid, 300)
}
