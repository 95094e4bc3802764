package bins

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// usesOf returns each kind of operation that runs a pattern without regard to case, on the text of the bin b.
func usesOf(pattern string) []Op {
	untyped := raw(string(binary.BigEndian.AppendUint16([]byte{0xda}, uint16(len(pattern)))) + pattern)
	match := list(exRegex, 3, untyped, binOf(typeText, "b"))
	selection := onB(OpCDTRead, selectInPath, list(stepChildren, match), 0)
	selection.Name = "l"
	return []Op{
		onB(OpExpRead, match), onB(OpTextRead, 16, pattern, 1), onB(OpTextModify, 66, list(pattern, "x"), 17), selection,
	}
}

func TestMeterStopsOnlySlowPatterns(t *testing.T) {
	const left = 3_000_000
	stored := storedRecord(t, map[string]value{"b": textValue(strings.Repeat("a", 10_000) + "needle"), "l": listOf(1)})
	for pattern, slow := range map[string]bool{
		strings.Repeat("[A-߿]|", 140) + "a": true,
		"[^B-\U0001e942]":                   true,
		"(a?b?){20}c":                       true,
		"ne+dle":                            false,
		"^[а-я]{1,200}$":                    false,
		"x{900}":                            false, // its worst case is far beyond the limit
	} {
		for i, op := range usesOf(pattern) {
			meter := &Meter{patterns: maxPatternWork - left}
			next, results, code := Apply(stored, []Op{op}, Env{Meter: meter, Level13: true})
			require.Equal(t, slow, meter.Exceeded(), "use %d of %.20s", i, pattern)
			if !slow {
				wantNext, wantResults, _ := Apply(stored, []Op{op}, Env{Level13: true})
				require.Equal(t, []any{wantNext, wantResults, OK}, []any{next, results, code})
			}
		}
	}
}

func TestLimitsOfTheMeterNeverChange(t *testing.T) {
	require.EqualValues(t, 1<<31, maxPatternWork)
	require.EqualValues(t, 1<<26, estimatedPatternWork)
	require.EqualValues(t, 32, perSearchStep)
}
