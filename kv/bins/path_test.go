package bins

import (
	"math"
	"slices"
	"testing"
)

func TestChangesAtTheEndOfAPath(t *testing.T) {
	appendOne := func(path ...any) []any { return list(inPath, path, list(1, 1)) }
	requireExamples(t, OpCDTModify, []example{
		{flagged(list(list(0), list(0, 0)), ordered), appendOne(stepList, 0), flagged(list(list(0, 0), list(0, 1)), ordered)},
		{list(), appendOne(stepList|makeFilled, 2), list(nil, nil, list(1))},
		{list(), appendOne(stepList|0x40, 2), NotApplicable},
		{list(nil), appendOne(stepList, 0), BinType},
		{list(list()), appendOne(stepList), Parameter},
		{list(list()), appendOne(stepList, "first"), Parameter},
		{list(list()), appendOne(stepList|stepByKey, 0), Parameter},
		{list(list()), appendOne(stepList|stepMap, 0), Parameter},
		{list(list()), appendOne(-1, 0), Parameter},
		{list(list()), list(inPath, list(stepList, 0), appendOne(stepList, 0)), Parameter},
		{nil, appendOne(times(maxDepth+1, stepList|0x40, 0)...), Parameter},
	})
	requireExamples(t, OpBitsModify, []example{
		{pairs{"k", list(bytesOf(0x0f))}, list(inPath, list(0x22, "k", stepList, -1), list(7, 0, 8)), pairs{"k", list(bytesOf(0xf0))}},
	})
}

func TestSelectionsOverMixedElements(t *testing.T) {
	mixed, big := list(1, "two", 3, list(4)), list(exGt, elementOf(typeInteger), 2)
	all, next := list(stepChildren, true), list(exAdd, elementOf(typeInteger), 1)
	requireExamples(t, OpCDTRead, []example{
		{mixed, list(selectInPath, list(stepChildren, big), selectValues), Parameter},
		{mixed, list(selectInPath, list(stepChildren, big), selectValues|selectNoFail), list(3)},
		{mixed, list(selectInPath, times(2, all...), selectValues), list(4)},
		{mixed, list(selectInPath, times(2, all...), selectTree), mixed},
		{mixed, list(selectInPath, list(stepList, 9), selectValues), list()},
		{mixed, list(selectInPath, list(0x22, "k"), selectValues), list()},
		{nil, list(selectInPath, all, selectValues), nil},
	})
	requireExamples(t, OpCDTModify, []example{
		{mixed, list(selectInPath, all, selectChange, next), NotApplicable},
		{mixed, list(selectInPath, all, selectChange|selectNoFail, next), list(2, "two", 4, list(4))},
		{mixed, list(selectInPath, times(2, all...), selectChange, next), list(1, "two", 3, list(5))},
		{mixed, list(selectInPath, all, selectChange, list(exQuote, list(wildcard))), Parameter},
		{flagged(list(1, 2), ordered), list(selectInPath, all, selectChange, list(exSub, elementOf(typeInteger))), flagged(list(-2, -1), ordered)},
		{list(1, 3), list(selectInPath, all, selectChange, list(exCond, big, list(exRemove), next)), list(2)},
	})
}

func TestMalformedSelections(t *testing.T) {
	const and = stepAnd | stepChildren
	for _, path := range []any{
		nil, list(), list(stepChildren), list("all", true), list(stepChildren, 5), list(stepChildren, list(200)),
		list(and, true), list(stepChildren, true, and, true), list(0x62, "made"), list(stepKeys, "no list"),
		times(maxDepth+1, stepChildren, true),
	} {
		requireExamples(t, OpCDTRead, []example{{pairs{1, 1}, list(selectInPath, path, selectValues), Parameter}})
	}
}

// An expression goes on with its own element and variables after a selection inside it.
func TestNestedSelections(t *testing.T) {
	x, index := list(exVar, plain("x")), list(exElement, int(typeInteger), 2)
	odd := list(exLet, plain("x"), list(exMod, elementOf(typeInteger), 2), list(exEq, x, 1))
	odds := list(exCall, int(typeList), 0, list(selectInPath, list(stepChildren, odd), selectValues), elementOf(typeList))
	summary := list(exLet, plain("x"), 100, list(exAdd, list(exCall, int(typeInteger), 0, list(16), odds), x, list(exMul, index, 10)))
	requireExamples(t, OpCDTModify, []example{
		{list(list(1, 2, 3), list(5, 4, 6, 8)), list(selectInPath, list(stepChildren, true), selectChange, summary), list(102, 111)},
	})
}

// descend draws a path to a list inside v, and returns v with 99 appended to that list. The path is nil if
// the way ends at something else.
func (d dice) descend(v any) (path []any, after any) {
	switch v := v.(type) {
	case []any:
		for _, i := range d.Perm(len(v)) {
			if rest, child := d.descend(v[i]); rest != nil {
				return append(list(0x10, oneOf(d, i, i-len(v))), rest...), slices.Replace(slices.Clone(v), i, i+1, child)
			}
		}
		return []any{}, append(slices.Clone(v), 99)
	case pairs:
		for _, i := range d.Perm(len(v) / 2) {
			if rest, child := d.descend(v[2*i+1]); rest != nil {
				return append(oneOf(d, list(0x20, i), list(0x22, v[2*i])), rest...), slices.Replace(slices.Clone(v), 2*i+1, 2*i+2, child)
			}
		}
	}
	return nil, v
}

// An operation, a call in an expression and a selection are three ways to make the same change.
func TestPathChangesItsTargetAndNothingElse(t *testing.T) {
	d := newDice(25)
	for range 200 {
		before := list(d.pairs(8, 4), d.values(8, 4), pairs{1, d.value(2), "k", d.values(5, 3)})
		path, want := d.descend(before)
		request := list(inPath, path, list(1, 99))
		requireExamples(t, OpCDTModify, []example{
			{before, request, want},
			{before, list(selectInPath, path, selectChange, list(exCall, int(typeList), 0x40, list(1, 99), elementOf(typeList))), want},
		})
		requireExpressions(t, before, list(exCall, int(typeList), 0x40, request, binOf(typeList, "b")), want)
	}
}

func TestPathMakesNothingForAnOperationThatAddsNothing(t *testing.T) {
	absent := list(0x62, "outer", 0x62, "inner")
	requireExamples(t, OpCDTModify, []example{
		{pairs{}, list(inPath, absent, list(1, 5)), pairs{"outer", pairs{"inner", list(5)}}},
		{pairs{}, list(inPath, absent, list(11)), pairs{}},
		{nil, list(inPath, absent, list(76, returnCount, "k")), nil},
	})
}

func TestSelectionsInMaps(t *testing.T) {
	m := flagged(pairs{1, 30, "a", 10, "b", nil, "c", 20}, ordered)
	second := list(stepChildren, list(exEq, list(exElement, int(typeInteger), 2), 1))
	requireExamples(t, OpCDTRead, []example{
		{m, list(selectInPath, second, selectKeys), list("a")},
		{m, list(selectInPath, second, selectTree), pairs{"a", 10}},
		{m, list(selectInPath, list(0x21, -1), selectKeys|selectValues), list(1, 30)},
		{m, list(selectInPath, list(0x23, 20), selectKeys), list("c")},
		{m, list(selectInPath, list(stepKeys, list("c", "none", "c")), selectValues), list(20)},
		{m, list(selectInPath, list(stepChildren, list(exEq, elementOf(typeNil), nil)), selectKeys|selectNoFail), list("b")},
	})
	requireExamples(t, OpCDTModify, []example{
		{m, list(selectInPath, second, selectChange, nil), flagged(pairs{1, 30, "a", nil, "b", nil, "c", 20}, ordered)},
		{m, list(selectInPath, list(stepChildren, true), selectChange, list(exRemove)), flagged(pairs{}, ordered)},
	})
}

func TestStepSaysTheOrderOfWhatItMakes(t *testing.T) {
	l, m := list(list(1)), pairs{0, list(1)}
	for kind, want := range map[int]any{
		0x10 | 0x40: l, 0x10 | 0x80: l, 0x10 | 0xc0: flagged(l, ordered),
		0x22 | 0x40: m, 0x22 | 0x80: flagged(m, ordered), 0x22 | 0xc0: flagged(m, ordered|byValue),
	} {
		requireExamples(t, OpCDTModify, []example{{nil, list(inPath, list(kind, 0), list(1, 1)), want}})
	}
}

func TestOnlyKeysAndListIndexesAreMade(t *testing.T) {
	appendAt := func(kind, to any) []any { return list(inPath, list(kind, to), list(1, 1)) }
	requireExamples(t, OpCDTModify, []example{
		{list(), appendAt(0x11|makeFilled, 0), NotApplicable},
		{list(), appendAt(0x13|makeFilled, 0), NotApplicable},
		{list(), appendAt(0x10|makeFilled, -2), NotApplicable},
		{list(), appendAt(0x10|makeFilled, MaxBytes+1), TooBig},
		{pairs{}, appendAt(0x20|makeFilled, 0), NotApplicable},
		{pairs{}, appendAt(0x21|makeFilled, 0), NotApplicable},
		{pairs{}, appendAt(0x23|makeFilled, 0), NotApplicable},
		{pairs{}, appendAt(0x22|makeFilled, 1.5), Parameter},
	})
}

func TestUnknownKindsOfSteps(t *testing.T) {
	for _, kind := range list(0x14, 0x1e, 0x24, 0x00, 0x410, 0x810, math.Float64frombits(0x10)) {
		requireExamples(t, OpCDTRead, []example{
			{list(list()), list(inPath, list(kind, 0), list(16)), Parameter},
			{list(list()), list(selectInPath, list(kind, 0), selectValues), Parameter},
		})
	}
	requireExamples(t, OpCDTRead, []example{{nil, list(selectInPath, list(0x22, plain("untyped")), selectValues), Parameter}})
}

func TestSelectionReachesTheDeepestElement(t *testing.T) {
	requireExamples(t, OpCDTRead, []example{{nested(maxDepth, 7), list(selectInPath, times(maxDepth, stepChildren, true), selectValues), list(7)}})
}
