package bins

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const opMatches, opOverwrite, opReplaceMatches = 16, 51, 66

// Each case has the result of a read or the text after a write, or else the code of the failure.
func TestPatternsAndOverwriteByLevel(t *testing.T) {
	matching := func(pattern string, flags int) Op { return onB(OpTextRead, opMatches, pattern, flags) }
	replacing := func(pattern, with string) Op {
		return onB(OpTextModify, opReplaceMatches, list(pattern, with), patternEveryMatch)
	}
	for _, c := range []struct {
		text         string
		op           Op
		now, level13 any
	}{
		{"José", matching(`^\w+$`, 0), true, false},
		{"un café", matching(`\bcaf\b`, 0), false, true},
		{"Zoë", matching(`^[[:alpha:]]+$`, 0), true, false},
		{"xyz", matching(`^[a-z&&[^aeiou]]+$`, 0), Parameter, false},
		{"abc\n", matching(`abc$`, 0), true, false},
		{"a\r", matching(`a.`, 0), false, true},
		{"a\r", matching(`a.`, 8), true, true},
		{"a\nÉ\n", matching(`^é.$`, 7), true, true},
		{"São Paulo!", replacing(`[^\w ]`, ""), "São Paulo", "So Paulo"},
		{"a\n", replacing(`a$`, "b"), "b\n", "a\n"},
		{"ab", replacing(`(a)`, "$2"), Parameter, "b"},
		{"ab", onB(OpTextModify, opOverwrite, 50, "x"), Parameter, "abx"},
		{"ab", onB(OpTextModify, opOverwrite, 50, "x", writeNoFail), "ab", "abx"},
		{"ab", onB(OpTextModify, opOverwrite, 2, "x"), "abx", "abx"},
	} {
		for level13, want := range map[bool]any{false: c.now, true: c.level13} {
			stored := storedRecord(t, map[string]value{"b": textValue(c.text)})
			_, results, code := Apply(stored, []Op{c.op, {Code: OpRead, Name: "b"}}, Env{Level13: level13})
			refusal, refused := want.(uint8)
			require.Equal(t, refusal, code, "%q, level13 %t", c.op.Value, level13)
			if !refused {
				requireValue(t, want, value{results[0].Particle, results[0].Value}, string(c.op.Value), level13)
			}
		}
	}
}

// anyElementMatches is a filter for a match in the list b.
func anyElementMatches(pattern string) []byte {
	element := list(122, int(typeText), 1)
	match := list(exCall, int(typeBool), moduleText, list(opMatches, pattern, 0), element)
	selection := list(selectInPath, list(stepChildren, match), selectExists)
	return pack(list(exCall, int(typeBool), moduleCDT, selection, binOf(typeList, "b")))
}

func TestPatternInAPathIsChargedOnce(t *testing.T) {
	addresses := append(times(5000, "someone-at-example.com"), "last@example.org")
	stored := storedRecord(t, map[string]value{"b": listOf(addresses...)})
	for _, pattern := range []string{`^[^@]+@example\.org$`, `^\S+@\S+\.org$`, `^[^@]+@[^@]+\.[^@]+$`, `@[^\W\d]{1,500}`} {
		f, code := NewFilter(anyElementMatches(pattern))
		require.Equal(t, OK, code)
		require.True(t, f.Match(stored, Env{Meter: new(Meter)}), pattern)
		_, err := f.Decide(stored, Env{Level13: true})
		require.ErrorIs(t, err, errTooMuchWork, pattern)
	}
}

func TestRejectedPatternLeavesAFilterUndecided(t *testing.T) {
	f, _ := NewFilter(anyElementMatches(`[a-z&&[^aeiou]]`))
	_, err := f.Decide(storedRecord(t, map[string]value{"b": listOf("xyz")}), Env{})
	require.ErrorContains(t, err, "nested sets")
	_, err = f.Decide(storedRecord(t, map[string]value{"other": integer(1)}), Env{})
	require.NoError(t, err, "a missing bin is an ordinary unknown")
}

func TestCachedPatternCostsTheSame(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": textValue("text")})
	work := func() int {
		meter := new(Meter)
		_, _, code := Apply(stored, []Op{onB(OpTextRead, opMatches, `used only here \w{9}`)}, Env{Meter: meter})
		require.Equal(t, OK, code)
		return meter.Work()
	}
	require.Equal(t, work(), work())
}

func TestPatternCacheIsBounded(t *testing.T) {
	var cache patternCache
	for i := range 300 {
		key := newPatternKey(fmt.Sprint("a{1000}", i), 0)
		require.Same(t, cache.compile(key), cache.compile(key))
		require.LessOrEqual(t, cache.cost, maxCachedCost)
	}
	require.Less(t, len(cache.patterns), 300)
}

func TestMeterStopsSlowSearches(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": textValue(strings.Repeat("a", 10_000))})
	for pattern, slow := range map[string]bool{"(a?b?){20}c": true, "x{900}": false, `\w+@`: false} {
		for _, op := range []Op{onB(OpTextRead, opMatches, pattern), onB(OpTextModify, opReplaceMatches, list(pattern, ""))} {
			meter := &Meter{patterns: maxPatternWork - 3_000_000}
			_, _, code := Apply(stored, []Op{op}, Env{Meter: meter})
			require.Equal(t, slow, meter.Exceeded(), pattern)
			require.Equal(t, slow, code == Parameter, pattern)
		}
	}
}

func TestIndexKeepsThePatternsOfItsLevel(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": textValue("José!")})
	request := list(opReplaceMatches, list(126, list(`\W`, "")), patternEveryMatch)
	letters := pack(list(exCall, int(typeText), moduleText|0x40, request, binOf(typeText, "b")))
	for level, want := range map[int32]string{12: "Jos", 13: "Jos", 14: "José"} {
		x := Index{Type: ParticleString, Expression: string(letters)}
		x.Revised, x.Corrected = level >= 13, level >= 14
		require.NoError(t, x.Check())
		requireValue(t, want, x.source(stored), level)
	}
}
