package bins

import (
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
		{mixed, list(selectInPath, list(stepChildren, big), selectValues), NotApplicable},
		{mixed, list(selectInPath, list(stepChildren, big), selectValues|selectNoFail), list(3)},
		{mixed, list(selectInPath, times(2, all...), selectValues), list(4)},
		{mixed, list(selectInPath, times(2, all...), selectTree), list(list(4))},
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
