package icu

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const generous = 1 << 30

func mustCompile(t testing.TB, source string, flags Flags) *Pattern {
	t.Helper()
	p, _, err := Compile(source, flags)
	require.NoError(t, err, source)
	return p
}

func replaceAll(p *Pattern, text, with string) (string, error) {
	result, _, err := p.Replace(text, Replacement{With: with, All: true, MaxSteps: generous, MaxBytes: generous})
	return result, err
}

// requireMatches checks cases of a pattern and a text in which the matches are marked with ‹ and ›.
func requireMatches(t *testing.T, cases [][2]string) {
	for _, c := range cases {
		p, text := mustCompile(t, c[0], 0), strings.NewReplacer("‹", "", "›", "").Replace(c[1])
		marked, err := replaceAll(p, text, "‹$0›")
		require.NoError(t, err)
		assert.Equal(t, c[1], marked, c[0])
		found, _ := p.Match(text, generous)
		assert.Equal(t, text != c[1], found, c[0])
	}
}

// The expected results are those of ICU 72.
func TestMatchesOfICU(t *testing.T) {
	requireMatches(t, [][2]string{
		{`^\w+$`, "‹José›"},
		{`\w+`, "‹東京› ‹e\u0301_٣›-‹Ⓐ›"},
		{`\d`, "‹٣›²‹7›"},
		{`\s`, "‹\v›‹\u0085›‹\u00a0›\x1c"},
		{`[^\w ]`, "São Paulo‹!›"},
		{`\h|\v`, "‹\t›‹\u2028›a"},
		{`^[[:alpha:]]+$`, "‹Zoë›"},
		{`[[:^alpha:]][:upper:]`, "a‹1É›"},
		{`[[:punct:]]`, "‹¿›$+"},
		{`\bcaf\b`, "un café"},
		{`\b`, "‹›e\u0301a‹› \u0301‹›b\u00ad‹›"},
		{`\B`, "‹›"},
		{`abc$`, "‹abc›\n"},
		{`abc$`, "abc\n\n"},
		{`abc\z`, "abc\n"},
		{`$`, "a‹›\r\n‹›"},
		{`a$\n`, "‹a\n›"},
		{`\Z`, "a‹›\u2028‹›"},
		{`(?d)$`, "a\r‹›\n‹›"},
		{`(?m)$`, "a‹›\r\nb‹›\n‹›"},
		{`(?m)^`, "‹›a\r\n‹›b\u0085‹›c\n"},
		{`(?dm)^`, "‹›a\r\n‹›"},
		{`.`, "‹a›\r\n\v\u2029"},
		{`(?d).`, "‹\r›\n"},
		{`(?s).`, "‹a›‹\r\n›‹\n›"},
		{`\R`, "‹\r\n›‹\r›"},
		{`a*`, "‹›b‹aa›‹›é‹›"},
		{`a+?|b{2,3}`, "‹a›‹a›‹bbb›b"},
		{`(a|ab)(c|bcd)*`, "‹abcd›"},
		{`(?i)σk`, "‹ς\u212a›"},
		{`(?i)i`, "‹I›İı"},
		{`(?i)\P{Lu}`, "aA‹1›"},
		{`(?i)[^à-ÿ]`, "É‹e›"},
		{`a(?i)b|c`, "‹aB›‹C›Ab"},
		{`((?i)a)b`, "‹Ab›AB"},
		{`[]a][^]a]`, "‹]b›]a"},
		{`[\w-.&]+`, "‹a-.&›,"},
		{`[a-c-e]+`, "‹ab›d‹-e›"},
		{`\Qa.\E+`, "‹a..›ab"},
		{`\0101\x42\x{43}\u0044\U00000045\ud83d\ude00\e`, "‹ABCDE😀\x1b›"},
	})
}

func TestUnambiguousSpellingsOfRE2(t *testing.T) {
	requireMatches(t, [][2]string{
		{`\pL\p{^L}`, "‹é1›"},
		{`(?P<first_1>a)`, "‹a›"},
		{`(?U)a+`, "‹a›‹a›"},
		{`{a}|b{`, "‹{a}›‹b{›"},
		{`\101\0`, "‹A\x00›"},
	})
}

func TestRejectedPatterns(t *testing.T) {
	for cause, patterns := range map[string][]string{
		"nested sets": {
			`[a-z&&[^aeiou]]`, `[a[b]]`, `[a-z--c]`, `[\w&&a]`, `[[:alpha:]-[:upper:]]`, `[[:alpha:]&[:upper:]]`,
		},
		"look-around":       {`a(?=b)`, `(?<!a)b`},
		"back references":   {`(a)\1`, `(a)\11`, `\8`},
		"possessive":        {`a++`, `a{2}+`},
		"not supported":     {`(?>a)`, `(?x)a`, `(?#a)`, `\X`, `[\b]`, `\p{Script=Greek}`, `[[:letters:]]`},
		"nothing to repeat": {`*a`, `a**`, `a{2}{2}`, `a(?i)*`},
		"minimum count":     {`a{,2}`, `a{99999999999999999999}`},
		"out of order":      {`a{2,1}`, `[b-a]`},
		"missing":           {`(a`, `[a`, `[]`, `\p{L`},
		"unmatched":         {`a)`},
		"ends unexpectedly": {`a\`, `(?i`},
		"unique name":       {`(?<a>x)(?<a>y)`, `(?<>x)`},
		"code point":        {`\x{110000}`, `\xg`},
		"hexadecimal":       {`\u12`},
		"too large":         {`((a{999}){999}){999}`, strings.Repeat("(", 400) + "a{99999}" + strings.Repeat(")", 400)},
		"bytes long":        {strings.Repeat("a", MaxLen+1)},
	} {
		for _, source := range patterns {
			_, _, err := Compile(source, 0)
			assert.ErrorContains(t, err, cause, source)
		}
	}
}

func TestReplacements(t *testing.T) {
	p := mustCompile(t, `(?<first>a)(x)?`, 0)
	for with, want := range map[string]string{
		"$1x": "ax", "$10": "a0", "$01": "a", "[$2]": "[]", "${first}": "a", `\$1\\\n`: `$1\n`, `\u00e9`: "é",
		"${1}0": "a0", "$first": "a", "$$1": "$1", "5$": "5$", // spellings of RE2
	} {
		got, err := replaceAll(p, "a", with)
		require.NoError(t, err, with)
		assert.Equal(t, want, got, with)
	}
	for _, with := range []string{"$3", "${3}", "${second}", "$second", "${}", "${first"} {
		_, err := replaceAll(p, "a", with)
		assert.Error(t, err, with)
		assert.Error(t, p.CheckReplacement(with), with)
		got, err := replaceAll(p, "b", with)
		assert.NoError(t, err, "there is no match")
		assert.Equal(t, "b", got)
	}
}

func TestSearchIsLinearAndLimited(t *testing.T) {
	for source, unit := range map[string]string{`(a*)*b`: "a", `(\w+\s?)+$x`: "é", `\bx|y`: "\u0301"} {
		p := mustCompile(t, source, 0)
		_, short := p.Match(strings.Repeat(unit, 1000), generous)
		found, long := p.Match(strings.Repeat(unit, 10_000), generous)
		require.False(t, found)
		require.InEpsilon(t, 10*short, long, 0.05, source)

		_, steps := p.Match(strings.Repeat(unit, 10_000), short)
		require.Greater(t, steps, short)
		require.Less(t, steps, short+100)
		_, _, err := p.Replace(strings.Repeat(unit, 10_000), Replacement{MaxSteps: short, MaxBytes: generous})
		require.ErrorIs(t, err, ErrTooCostly)
	}
}

// generated returns a text of up to eight pieces that depends only on n.
func generated(n int, pieces []string) (text string) {
	state := uint64(n)
	for range 1 + n%8 {
		state = state*6364136223846793005 + 1442695040888963407
		text += pieces[(state>>33)%uint64(len(pieces))]
	}
	return text
}

// Log entries are replayed with these results and costs. If the checksum differs, fix the code.
func TestResultsAndCostsNeverChange(t *testing.T) {
	tokens := strings.Fields(`a b é k . ^ $ \b \B \w \S \d \R \Z * + ? {1,2} | (a|b) (?:\W|) () (?i) [^a-c] [[:lower:]]`)
	characters := []string{"a", "b", "É", "\u212a", "ɤ", "\ua7cb", "1", " ", "\r", "\n", "\u0301"}
	sum, valid := fnv.New64a(), 0
	for n := range 5000 {
		p, cost, err := Compile(generated(n, tokens), Flags(n%16))
		_, _ = fmt.Fprint(sum, cost, err == nil)
		if err != nil {
			continue
		}
		valid++
		text := generated(7*n+3, characters)
		found, steps := p.Match(text, generous)
		result, more, err := p.Replace(text, Replacement{With: "<$1>", All: true, MaxSteps: generous, MaxBytes: generous})
		_, _ = fmt.Fprint(sum, found, steps, result, more, err == nil)
	}
	for _, name := range strings.Fields("alpha lower upper space digit alnum xdigit blank graph print word") {
		_, _ = fmt.Fprint(sum, properties()[name])
	}
	_, attached := wordClasses()
	_, _ = fmt.Fprint(sum, attached.set, casePairs())
	require.Greater(t, valid, 3000)
	require.Equal(t, "a4bf557ed2846ed0", fmt.Sprintf("%x", sum.Sum64()))
}

// FuzzPattern requires that nothing panics, and that patterns which ICU and RE2 read alike match as in RE2.
func FuzzPattern(f *testing.F) {
	f.Add(`(a|b)*c{1,2}$`, "abcc", "$1")
	f.Add(`(?i)[^\w-]\b\p{Lu}`, "é É", `\u00e9${x}`)
	f.Add(`^[^a-c]+?x|y`, "dxy", "")
	alike := regexp.MustCompile(`^[a-z()|*+?.^$\[\]]*$`)
	f.Fuzz(func(t *testing.T, source, text, with string) {
		p, _, err := Compile(source, 0)
		if err != nil || !utf8.ValidString(text) {
			return
		}
		const limit = 1 << 20
		_, _, _ = p.Replace(text, Replacement{With: with, All: true, MaxSteps: limit, MaxBytes: limit})
		found, steps := p.Match(text, limit)
		re, err := regexp.Compile(source)
		if err == nil && steps <= limit && alike.MatchString(source+text) && !strings.Contains(source, "(?") {
			require.Equal(t, re.MatchString(text), found)
		}
	})
}
