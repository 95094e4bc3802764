package bins

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each case has Aerospike's outcome, and the one that entries below release.OriginalResults must keep. Package
// test/original replays many more.
func TestCorrectionsOfCollectionsAndExpressions(t *testing.T) {
	const (
		absent       = returnExists | returnInverted
		key, index   = stepMap | stepByKey, stepList | stepByIndex
		updateOnly   = writeUpdateOnly | writeNoFail
		keysAndValue = selectKeys | selectValues
	)
	refused := func(code uint8) outcome { return outcome{code: code} }
	ok := func(after, result any) outcome { return outcome{OK, after, result} }
	sorted := func(vs ...any) value { return flagged(list(vs...), ordered) }
	read := func(request ...any) Op { return onB(OpCDTRead, request...) }
	modify := func(request ...any) Op { return onB(OpCDTModify, request...) }
	appendAt := func(path ...any) Op { return modify(inPath, list(path...), list(1, 5)) }
	evaluate := func(e ...any) Op { return onB(OpExpRead, list(e...)) }
	tags, m := list("staff", "banned"), pairs{"a", 1, "b", 2, "c", 0}
	nan := math.NaN()
	all, repeats := list(stepChildren, true), sorted(3, 3, 7, 7, 9)
	unsortedMap := value{ParticleMap, []byte("\x82\x02\x14\x01\x0a")}
	for name, c := range map[string]struct {
		before       any
		op           Op
		now, level13 outcome
	}{
		"does not contain":           {tags, read(22, absent, "banned"), ok(tags, false), ok(tags, true)},
		"does not contain, no match": {tags, read(22, absent, "x"), ok(tags, true), ok(tags, true)},
		"does not contain, only one": {list(1), read(22, absent, 1), ok(list(1), false), ok(list(1), false)},
		"does not contain, empty":    {list(), read(22, absent, 1), ok(list(), true), ok(list(), true)},
		"does not contain, ordered":  {repeats, read(22, absent, 3), ok(repeats, true), ok(repeats, true)},
		"does not contain, in a map": {m, read(102, absent, 1), ok(m, false), ok(m, true)},
		"no key in an interval":      {m, read(103, absent, "a", "b"), ok(m, false), ok(m, true)},
		"removal that asks the same": {tags, modify(35, absent, "staff"), ok(list("staff"), false), ok(list("staff"), true)},
		"around a range of ranks": {
			m, read(106, returnKey|returnInverted, 1, 1), ok(m, list("b", "c")), ok(m, list("c", "b")),
		},
		"rank in an ordered list":     {repeats, read(19, returnRank, 1), ok(repeats, 1), ok(repeats, 0)},
		"drop duplicates":             {repeats, modify(13, 2), ok(sorted(3, 7, 9), nil), ok(repeats, nil)},
		"drop duplicates, descending": {repeats, modify(13, 3), ok(sorted(3, 7, 9), nil), ok(repeats, nil)},
		"increment by nil":            {list(1), modify(12, 0, nil), ok(list(2), 2), refused(Parameter)},
		"replace nothing":             {nil, modify(70, pairs{}), refused(ElementNotFound), ok(pairs{}, 0)},
		"key below a created key": {
			pairs{}, modify(inPath, list(key|makePlain, "profile", key, "address"), list(67, "city", "Oslo")),
			ok(pairs{"profile", pairs{"address", pairs{"city", "Oslo"}}}, 1), refused(NotApplicable),
		},
		"later index below a created key": {
			pairs{}, appendAt(key|makePlain, "a", index, 1), refused(NotApplicable), refused(NotApplicable),
		},
		"last index of an empty list": {list(), appendAt(index|makePlain, -1), ok(list(list(5)), 1), refused(NotApplicable)},
		"new ordered list":            {nil, appendAt(index|makeOrdered, 3), ok(sorted(list(5)), 1), refused(NotApplicable)},
		"beyond an ordered list": {
			sorted(1), appendAt(index|makePlain, 3), ok(sorted(1, list(5)), 1), refused(NotApplicable),
		},
		"no padding in an ordered list": {
			sorted(1), appendAt(index|makeFilled, 3), ok(sorted(1, list(5)), 1), ok(sorted(nil, nil, 1, list(5)), 1),
		},
		"cancelled write at a path": {
			pairs{}, modify(inPath, list(key|makePlain, "a"), list(67, 1, 1, 0, updateOnly)),
			ok(pairs{}, 0), ok(pairs{"a", pairs{}}, 0),
		},
		"selection by value": {
			list(1, 2, 1), modify(selectInPath, list(stepList|stepByValue, 1), selectChange, list(100)),
			ok(list(2), nil), ok(list(2, 1), nil),
		},
		"unknown filter after an index": {
			tags, read(selectInPath, list(index, 0, stepAnd|stepChildren, list(exEq, elementOf(typeInteger), 1)), selectValues),
			ok(tags, list()), refused(NotApplicable),
		},
		"entries of a list": {tags, read(selectInPath, all, keysAndValue|selectNoFail), ok(tags, list()), ok(tags, tags)},
		"empty blob":        {nil, onB(OpBitsModify, 0, 0), ok(nil, nil), ok(bytesOf(), nil)},
		"NaN is unordered":  {1, evaluate(5, nan, 1.0), ok(1, false), ok(1, true)},
		"NaN is not itself": {1, evaluate(2, nan, nan), ok(1, true), ok(1, false)},
		"NaN in a minimum":  {1, evaluate(50, 1.0, nan), ok(1, 1.0), ok(1, nan)},
		"several divisors":  {1, evaluate(23, 1e300, 1e200, 1e200), ok(1, 0.0), ok(1, 1e300/1e200/1e200)},
		"unsorted literal": {
			1, evaluate(127, 2, moduleCDT, list(98, returnValue, 0), unsortedMap), ok(1, 10), ok(1, 20),
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := map[string]value{"keep": integer(1)}
			if c.before != nil {
				before["b"] = alone(c.before)
			}
			for level13, want := range map[bool]outcome{false: c.now, true: c.level13} {
				next, results, code := Apply(storedRecord(t, before), []Op{c.op}, Env{Level13: level13})
				require.Equal(t, want.code, code, "level 13: %t", level13)
				if code != OK {
					continue
				}
				var result value
				if len(results) > 0 {
					result = value{results[0].Particle, results[0].Value}
				}
				requireValue(t, want.after, binsOf(t, next)["b"], "level 13", level13)
				requireValue(t, want.result, result, "level 13", level13)
			}
		})
	}
}

// The filter of a read is compiled without a release level, but must agree with the same filter on a write.
func TestFilterOfAReadFollowsTheReleaseLevel(t *testing.T) {
	unsortedMap := value{ParticleMap, []byte("\x82\x02\x14\x01\x0a")}
	stored := storedRecord(t, map[string]value{"b": integer(1)})
	for name, trueOnlyIfCorrected := range map[string]any{
		"several divisors": list(exEq, list(23, 1e300, 1e200, 1e200), 0.0),
		"NaN in a minimum": list(exEq, list(50, 1.0, math.NaN()), 1.0),
		"unsorted literal": list(exEq, list(exCall, 2, moduleCDT, list(98, returnValue, 0), unsortedMap), 10),
	} {
		t.Run(name, func(t *testing.T) {
			filter, err := NewClientFilter(pack(trueOnlyIfCorrected))
			require.NoError(t, err)
			require.True(t, filter.Match(stored, Env{}))
			require.False(t, filter.Match(stored, Env{Level13: true}))
		})
	}
}
