package bins

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// In a basic expression, which clients send by default, these signs are operators only in some places.
func TestAnchorsAndStarsOfBasicExpressions(t *testing.T) {
	for _, c := range [][3]string{
		{`US$5`, "US$5", "US"},
		{`2^8`, "2^8", "8"},
		{`^^a$$`, "^a$", "a"},
		{`^*a`, "*a", "a"},
		{`x\(*a\)`, "x*a", "xa"},
		{`\(^a$\)`, "a", "^a$"},
		{`^a$\|^b`, "b", "a^b"},
		{`a^*b`, "a^^b", "a^*b"},
		{`(^a`, "(^a", "(a"},
		{`^[[:alpha:]^$]*$`, "a^$", `\`},
	} {
		requireExpressions(t, nil, list(exRegex, 0, plain(c[0]), c[1]), true, list(exRegex, 0, plain(c[0]), c[2]), false)
	}
}

func TestFlagsOfRegularExpressions(t *testing.T) {
	const extended, ignoreCase, noPositions, byLine = 1, 2, 4, 8
	requireExpressions(t, 7,
		list(exRegex, 0, plain("é"), "É"), false,
		list(exRegex, ignoreCase, plain("é"), "É"), true,
		list(exRegex, ignoreCase|byLine, plain("^b$"), "a\nB\nc"), true,
		list(exRegex, extended|noPositions, plain("(a|b)+c"), "abc"), true,
		list(exRegex, extended, plain("a[^x]b"), "a\nb"), true,
		list(exRegex, extended|byLine, plain("a[^x]b"), "a\nb"), false,
		list(exRegex, 0, plain(""), ""), true,
		list(exRegex, 0, plain(""), binOf(typeText, "b")), NotApplicable,
		list(exRegex, 0, plain("7"), binOf(typeInteger, "b")), Parameter,
		list(exRegex, 0, plain(`\(a\)\1`), "aa"), Parameter, // no back references
		list(exRegex, extended, plain(`a(?=b)`), "ab"), Parameter, // no look-around
	)
}

// Inside a set nothing may be escaped, so its end has to be found exactly.
func TestEndOfABracketExpression(t *testing.T) {
	for _, set := range []string{`[a]`, `[ab+]`, `[]+]`, `[^]+]`, `[^^]`, `[[:alpha:]+]`, `[[:alpha:][:digit:]+]`, `[a:]`, `[[]`} {
		require.Equal(t, set+`\+[[:digit:]]`, basicToExtended(set+`+[[:digit:]]`))
	}
	require.Equal(t, `a$|b\$c$`, basicToExtended(`a$\|b$c$`))
}

func TestLongestPattern(t *testing.T) {
	for n, want := range map[int]any{maxPattern: false, maxPattern + 1: Parameter} {
		pattern := strings.Repeat("a", n)
		requireExamples(t, OpTextRead, []example{{"b", list(16, pattern), want}})
		untyped := raw(string(binary.BigEndian.AppendUint16([]byte{0xda}, uint16(n))) + pattern)
		requireExpressions(t, nil, list(exRegex, 0, untyped, "b"), want)
	}
}

// A pattern whose parts are all optional runs its whole program even on empty text. If that were
// free, a selection over a list of empty strings could hold up the log for minutes.
func TestMatchingEmptyTextIsPaidFor(t *testing.T) {
	match, valid := compile(pack(list(exRegex, 1, plain("(a?b?){500}"), "")), new(maxWork))
	require.True(t, valid)

	require.True(t, match.run(&scope{left: maxWork}).isTrue())
	require.Equal(t, unknown, match.run(&scope{left: 1000}))
}
