package bins

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireExpressions takes expressions and their values in turn. NotApplicable is unknown, and
// Parameter an expression that is refused.
func requireExpressions(t *testing.T, b any, cases ...any) {
	t.Helper()
	for c := range slices.Chunk(cases, 2) {
		requireExamples(t, OpExpRead, []example{{b, c[:1], c[1]}})
	}
}

// formula is a random expression of truth values, with its value in Kleene's logic: -1 is false, 0 is
// unknown, and 1 is true.
func (d dice) formula(depth int) (e any, truth int) {
	if depth == 0 {
		truth = d.around(1)
		return list(false, binOf(typeBool, "absent"), true)[truth+1], truth
	}
	a, x := d.formula(depth - 1)
	b, y := d.formula(d.IntN(depth))
	c, z := d.formula(0)
	switch d.IntN(5) {
	case 0:
		return list(exAnd, a, b, c), min(x, y, z)
	case 1:
		return list(exOr, a, b, c), max(x, y, z)
	case 2:
		return list(exCond, a, b, c), []int{z, 0, y}[x+1]
	case 3:
		return list(exLet, plain("v"), a, list(exOne, b, list(exVar, plain("v")))), -x * y
	}
	return list(exNot, a), -x
}

func TestThreeValuedLogic(t *testing.T) {
	d := newDice(11)
	for range 500 {
		e, truth := d.formula(3)
		requireExpressions(t, nil, e, list(false, NotApplicable, true)[truth+1])
	}
}

func TestEdgesOfArithmetic(t *testing.T) {
	requireExpressions(t, nil,
		list(exDiv, math.MinInt64, -1), math.MinInt64,
		list(exMod, math.MinInt64, -1), 0,
		list(exDiv, 0), NotApplicable,
		list(exDiv, 8, 0, 2), NotApplicable,
		list(exDiv, 4.0), 0.25,
		list(36, 1, -1), math.MinInt64, // Go would panic at a negative shift
		list(exPow, 2.0, -1074.0), math.SmallestNonzeroFloat64,
		list(exPow, 10.0, 22.0), 1e22,
		list(exPow, -1.0, 1e300), 1.0,
		list(exPow, 1e-300, 1e300), 0.0,
		list(exLog, 2.0, 1.0), math.Inf(1),
		list(50, 2.0, -0.5, 1.0), -0.5,
		list(51, 2.0, -0.5, 3.0), 3.0,
		list(exAdd), Parameter,
		list(exAdd, "a", "b"), Parameter,
		list(exPow, 2, 2), Parameter,
		list(exMod, 2.0, 2.0), Parameter,
		list(exMod, 2), Parameter,
		list(27, "a"), Parameter,
	)
}

func TestScopeOfVariables(t *testing.T) {
	x, long := list(exVar, plain("x")), raw("\xd9\x28"+strings.Repeat("n", 40))
	requireExpressions(t, nil,
		list(exLet, plain("x"), 1, list(exAdd, list(exLet, plain("x"), list(exMul, x, 10), x), x)), 11,
		list(exLet, plain("x"), 1, long, list(exAdd, x, x), list(exVar, long)), 2,
		list(exLet, plain("x"), list(exUnknown), 5), 5,
		list(exLet, plain("x"), x, 1), Parameter,
		list(exAdd, list(exLet, plain("x"), 1, x), x), Parameter,
		list(exLet, plain("x"), "text", list(exAdd, x, 1)), Parameter,
		list(exLet, plain("x"), 1), Parameter,
		list(exLet, 7, 1, 1), Parameter,
	)
}

func TestDepthOfExpressions(t *testing.T) {
	negated := func(n int) value { return raw(strings.Repeat("\x92\x12", n) + "\xc3") }
	requireExpressions(t, nil, negated(maxDepth), true, negated(maxDepth+1), Parameter)
}

func TestCallsInExpressions(t *testing.T) {
	const anInteger, aList, changed = int(typeInteger), int(typeList), 0x40
	b := binOf(typeList, "b")
	size := func(of any) any { return list(exCall, anInteger, 0, list(16), of) }
	requireExpressions(t, list(5, list(6, 7, 8), "t"),
		list(exCall, anInteger, 0, list(inPath, list(stepList, 1), list(17, list(exSub, size(b), 1))), b), 8,
		list(exAdd, size(list(exCall, aList, changed, list(1, b), b)), size(b)), 7, // the bin stays as it is
		list(exCall, aList, 0, list(18, list(exSub, 1, 1), list(exSub, 2, 1)), b), list(5),
		list(exCall, anInteger, 0, list(17, 2), b), NotApplicable,
		list(exCall, anInteger, 0, list(17, 9), b), NotApplicable,
		list(exCall, anInteger, 0, list(17, binOf(typeInteger, "absent")), b), NotApplicable,
		size(binOf(typeMap, "b")), NotApplicable,
		list(exCall, anInteger, 4, list(16), b), Parameter,
		list(exCall, anInteger, -1, list(16), b), Parameter,
		list(exCall, int(endOfTypes), 0, list(16), b), Parameter,
		list(exCall, anInteger, 0, 16, b), Parameter,
		list(exCall, anInteger, 0, list(inPath, list(stepList, 1), list(16), 0), b), Parameter,
	)
}

func TestFactsThatARecordLacks(t *testing.T) {
	requireExpressions(t, nil,
		list(68), -1,
		list(69), -1,
		list(71), false,
		list(80, int(typeText)), NotApplicable,
		list(64, 3), NotApplicable,
		elementOf(typeInteger), NotApplicable,
	)
	for _, e := range []any{list(80, int(typeInteger)), list(64, 0)} {
		f, _ := NewFilter(pack(list(exGe, e, 0)))
		require.False(t, f.Match(nil, Env{Key: []byte{ParticleInteger, 1}, Digest: make([]byte, 20)}), "a short key, a modulo of 0")
	}
}

// The meanings are those of POSIX.
func TestRegularExpressions(t *testing.T) {
	const basic, extended, byLine = 0, 1, 8
	for _, c := range []struct {
		flags                 int
		pattern, match, other string
	}{
		{basic, `^a+$`, "a+", "aa"},
		{basic, `^a|b$`, "a|b", "a"},
		{basic, `^\(ab\)\{2\}$`, "abab", "ab"},
		{basic, `*a`, "*a", "a"},
		{basic, `^[]+]+$`, "]+", "]]"},
		{basic, `^[^]x]?$`, "a?", "a"},
		{basic, `^[[:digit:](]+$`, "(+", "11"},
		{extended, `^a.b$`, "a\nb", "x\na-b"},
		{extended | byLine, `^a.b$`, "x\na-b", "a\nb"},
		{extended, `^(a*)*b$`, "aab", strings.Repeat("a", 100)},
	} {
		requireExpressions(t, nil, list(exRegex, c.flags, plain(c.pattern), c.match), true, list(exRegex, c.flags, plain(c.pattern), c.other), false)
	}
	for _, pattern := range []string{`[`, `[^`, `a\`, `[[:`, `\(`, "\xff", strings.Repeat("a", maxPattern+1)} {
		re := posix(pattern, basic, nil, nil)
		require.Nil(t, re, pattern)
	}
}
