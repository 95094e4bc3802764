package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIndexAdoptsOnlyTheRulesThatAffectIt(t *testing.T) {
	const text, changedText = moduleText, moduleText | 0x40
	callOn := func(on any, module int, request ...any) any {
		return list(exCall, int(typeInteger), module, request, on)
	}
	s, l := binOf(typeText, "s"), binOf(typeList, "l")
	replaced := callOn(s, changedText, 66, list(126, list(`\W`, "")), 16)
	for name, c := range map[string]struct {
		expression any
		affected   bool
	}{
		"arithmetic":          {list(26, binOf(typeInteger, "n"), 7), false},
		"size":                {callOn(l, moduleCDT, numberOfCount), false},
		"size at a path":      {callOn(l, moduleCDT, inPath, list(stepMap|stepByKey, "k"), list(numberOfCount)), false},
		"element":             {callOn(l, moduleCDT, 19, returnValue, 0), false},
		"lower case":          {callOn(s, changedText, 57), false},
		"quoted call":         {list(126, replaced), false},
		"match":               {callOn(s, text, 16, `\w`, 0), true},
		"overwrite":           {callOn(s, changedText, 51, 9, "x"), true},
		"replacement":         {replaced, true},
		"nested in a sum":     {list(20, 1, callOn(replaced, text, 0)), true},
		"nested in a request": {callOn(s, changedText, 67, replaced), true},
		"inverted existence":  {callOn(l, moduleCDT, 22, returnExists|returnInverted, 1), true},
		"rank":                {callOn(l, moduleCDT, 19, returnRank, 0), true},
		"count of a value":    {callOn(l, moduleCDT, 22, returnCount, 1), false},
		"integer comparison":  {list(3, binOf(typeInteger, "n"), 7), false},
		"float comparison":    {list(3, binOf(typeFloat, "f"), 1.5), true},
		"two operands of /":   {list(23, binOf(typeInteger, "n"), 7), false},
		"small divisors":      {list(23, binOf(typeInteger, "n"), 1000, 86400), false},
		"large divisors":      {list(23, binOf(typeInteger, "n"), 1<<32, 1<<31), true},
		"negative divisor":    {list(23, binOf(typeInteger, "n"), -1, 2), true},
		"variable divisor":    {list(23, binOf(typeInteger, "n"), 7, binOf(typeInteger, "m")), true},
		"float divisors":      {list(23, binOf(typeFloat, "f"), 7.0, 3.0), true},
		"sorted literal":      {list(1, binOf(typeMap, "m"), pairs{"a", 1, "b", 2}), false},
		"unsorted literal":    {list(1, binOf(typeMap, "m"), pairs{"b", 1, "a", 2}), true},
		"sort":                {callOn(l, moduleCDT|0x40, numberOfSort, 2), true},
	} {
		t.Run(name, func(t *testing.T) {
			at12 := &Index{Expression: string(pack(c.expression))}
			at13, at14 := &Index{Expression: at12.Expression, Revised: true}, new(*at12)
			at14.AdoptRules()
			require.EqualValues(t, 0, at12.ReleaseLevel())
			require.EqualValues(t, 13, at13.ReleaseLevel())
			require.Equal(t, c.affected, at14.ReleaseLevel() == 14)
			require.Equal(t, c.affected, at14.ID() != at13.ID())
			require.True(t, at13.SameSource(*at14))

			require.False(t, at12.AgreesWithFilters())
			require.Equal(t, !c.affected, at13.AgreesWithFilters())
			require.True(t, at14.AgreesWithFilters())
		})
	}
}

func TestIndexOnABinHasNoRules(t *testing.T) {
	x := Index{Type: ParticleInteger, Bin: "b"}
	x.AdoptRules()
	require.Zero(t, x.ReleaseLevel())
	require.True(t, x.AgreesWithFilters())
	x.Corrected = true
	require.Error(t, x.Check())
}
