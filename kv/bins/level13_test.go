package bins

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each case has the outcome from release level 13 on, and the one that entries of earlier levels must keep.
func TestRulesOfLevel13(t *testing.T) {
	const appendText, stepKey = 67, stepMap | stepByKey
	refused := func(code uint8) outcome { return outcome{code: code} }
	read := func(before, result any) outcome { return outcome{OK, before, result} }
	l, m := list(3, 1, 2), pairs{"a", 1, "b", 2}
	names := list("a")
	nestedMap, prices := pairs{"k", m}, flagged(list(10, 20, 30, 40), ordered)
	all, nowhere := list(stepChildren, true), list(stepList, 5)
	for name, c := range map[string]struct {
		before       any
		op           Op
		now, level12 outcome
	}{
		"size of a list":  {l, onB(OpCDTRead, 253), read(l, 3), refused(Parameter)},
		"size of a map":   {m, onB(OpCDTRead, 253), read(m, 2), refused(Parameter)},
		"size of a text":  {"a", onB(OpCDTRead, 253), refused(BinType), refused(Parameter)},
		"size as a write": {l, onB(OpCDTModify, 253), refused(Parameter), refused(Parameter)},
		"size at a path": {
			nestedMap, onB(OpCDTRead, inPath, list(stepKey, "k"), list(253)), read(nestedMap, 2), refused(Parameter),
		},
		"count":  {m, onB(OpCDTRead, selectInPath, all, selectCount), read(m, 2), read(m, list("a", "b"))},
		"exists": {l, onB(OpCDTRead, selectInPath, all, selectExists), read(l, true), read(l, l)},
		"range in a selection": {
			l, onB(OpCDTRead, selectInPath, list(0x18, list(1, 1)), selectValues), read(l, list(1)), refused(Parameter),
		},
		"optional path": {
			l, onB(OpCDTModify, inPath, list(1, stepList, 5), list(1, 9)), read(l, nil), refused(Parameter),
		},
		"optional path that exists": {
			list(l), onB(OpCDTModify, inPath, list(1, stepList, 0), list(11)), read(list(list()), nil), refused(Parameter),
		},
		"optional path, failing operation": {
			list(l), onB(OpCDTModify, inPath, list(1, stepList, 0), list(7, 9)), refused(NotApplicable), refused(Parameter),
		},
		"other leading number": {
			l, onB(OpCDTModify, inPath, list(2, stepList, 5), list(11)), refused(Parameter), refused(Parameter),
		},
		"persisted index": {
			list(l), onB(OpCDTRead, inPath, list(stepList|stepPersist, 0), list(16)), read(list(l), 3), refused(Parameter),
		},
		"order of matches": {
			prices, onB(OpCDTRead, 23, returnValue, list(40, 10)), read(prices, list(40, 10)), read(prices, list(10, 40)),
		},
		"removal of repeated matches": {
			prices, onB(OpCDTModify, 36, returnIndex, list(40, 20, 20)),
			read(flagged(list(10, 30), ordered), list(3, 1, 1)), read(flagged(list(10, 30), ordered), list(1, 3)),
		},
		"base64 from an offset": {
			bytesOf(1, 'a'), onB(OpBitsRead, 55, 1), read(bytesOf(1, 'a'), "YQ=="), refused(Parameter),
		},
		"absurd bit offset": {bytesOf(1), onB(OpBitsRead, 50, 1<<31, 8), refused(Parameter), refused(NotApplicable)},
		"absurd resize":     {bytesOf(1), onB(OpBitsModify, 0, maxMessage), refused(Parameter), refused(TooBig)},
		"no fail, path to nowhere": {
			names, onB(OpTextModify, inPath, nowhere, list(appendText, "!", writeNoFail)),
			read(names, nil), refused(NotApplicable),
		},
		"no fail, missing key": {
			m, onB(OpTextModify, inPath, list(stepKey, "z"), list(66, list("a", "b"), 0, writeNoFail)),
			read(m, nil), refused(NotApplicable),
		},
		"path to nowhere": {
			names, onB(OpTextModify, inPath, nowhere, list(appendText, "!", 0)),
			refused(NotApplicable), refused(NotApplicable),
		},
		"an argument is not the flag": {
			names, onB(OpTextModify, inPath, nowhere, list(65, writeNoFail)), refused(NotApplicable), refused(NotApplicable),
		},
		"no fail, path to a number": {
			l, onB(OpTextModify, inPath, list(stepList, 0), list(appendText, "!", writeNoFail)),
			refused(BinType), refused(BinType),
		},
		"invalid UTF-8":    {"\xff", onB(OpTextModify, 56, writeNoFail), refused(InvalidEncoding), refused(NotApplicable)},
		"exponent":         {"1e5", onB(OpTextRead, 10), read("1e5", false), read("1e5", true)},
		"float exponent":   {"1.5e5", onB(OpTextRead, 10), read("1.5e5", true), read("1.5e5", true)},
		"repeat past 8MiB": {"ab", onB(OpTextModify, 65, LargestBytes), refused(Parameter), refused(TooBig)},
		"pad past 8MiB":    {"a", onB(OpTextModify, 63, LargestBytes/4+1, "*"), refused(Parameter), refused(TooBig)},
		"pad within 8MiB":  {"a", onB(OpTextModify, 63, LargestBytes/4, "*"), refused(TooBig), refused(TooBig)},
	} {
		t.Run(name, func(t *testing.T) {
			stored := storedRecord(t, map[string]value{"b": alone(c.before)})
			for level12, want := range map[bool]outcome{false: c.now, true: c.level12} {
				next, results, code := Apply(stored, []Op{c.op}, Env{Level12: level12})
				require.Equal(t, want.code, code, "level 12: %t", level12)
				if code != OK {
					continue
				}
				var result value
				if len(results) > 0 {
					result = value{results[0].Particle, results[0].Value}
				}
				requireValue(t, want.after, binsOf(t, next)["b"], "level 12", level12)
				requireValue(t, want.result, result, "level 12", level12)
			}
		})
	}
}

func TestReadsOfAWriteKeepTheirPlaces(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": listOf(nil, nil, 70)})
	ops := []Op{
		onB(OpCDTRead, 17, 0),                               // nil
		onB(OpCDTRead, 19, returnNothing, 2),                // no return type
		{Code: OpCDTRead, Name: "x", Value: pack(list(16))}, // no bin
		{Code: OpRead, Name: "x"},
		{Code: OpExpRead, Name: "x", Value: pack(list(list(exUnknown), expMayFail))},
		onB(OpCDTModify, 5, 0), // pops nil
		onB(OpCDTRead, 16),
	}
	places := func(env Env) (at []int) {
		_, results, code := Apply(stored, ops, env)
		require.Equal(t, OK, code)
		for _, r := range results {
			at = append(at, r.Op)
		}
		return at
	}
	require.Equal(t, []int{0, 1, 4, 6}, places(Env{Writes: true}))
	require.Equal(t, []int{6}, places(Env{}))
	require.Equal(t, []int{6}, places(Env{Writes: true, Level12: true}))
}

func TestMatchesInAnOrderedList(t *testing.T) {
	l, asked := flagged(list(10, 20, 20, 40), ordered), list(40, 20, 7, 20)
	requireExamples(t, OpCDTRead, []example{
		{l, list(23, returnValue, asked), list(40, 20, 20, 20, 20)},
		{l, list(23, returnIndex, asked), list(3, 1, 2, 1, 2)},
		{l, list(23, returnRank, asked), list(3, 1, 2, 1, 2)},
		{l, list(23, returnReverseIndex, asked), list(0, 1, 2, 1, 2)},
		{l, list(23, returnReverseRank, asked), list(0, 1, 2, 1, 2)},
		{l, list(23, returnCount, asked), 3},
		{l, list(23, returnValue|returnInverted, asked), list(10)},
		{l, list(23, returnValue, list()), list()},
	})
	large := flagged(list(list(1, strings.Repeat("x", MaxBytes/2))), ordered)
	requireExamples(t, OpCDTRead, []example{{large, list(23, returnValue, times(10_000, list(1, wildcard))), Parameter}})
}

// A step selects the elements that the corresponding get operation returns, in stored order.
func TestMultipleStepsOfASelection(t *testing.T) {
	l, m := list(30, 10, 40, 20), pairs{"a", 30, "b", 10, "c", 40, "d", 20}
	for kind, c := range map[int]struct{ arguments, chosen, others []any }{
		0x18: {list(1, 2), list(10, 40), list(30, 20)},
		0x19: {list(1), list(30, 40, 20), list(10)},
		0x1b: {list(20, 30, 20), list(30, 20), list(10, 40)},
		0x1d: {list(nil, 30), list(10, 20), list(30, 40)},
		0x1f: {list(25, -1, 2), list(30, 20), list(10, 40)},
		0x28: {list(-1), list(20), list(30, 10, 40)},
		0x29: {list(0, 3), list(30, 10, 20), list(40)},
		0x2a: {list("c", "a"), list(30, 40), list(10, 20)},
		0x2b: {list(99), list(), l},
		0x2c: {list("b", "d"), list(10, 40), list(30, 20)},
		0x2d: {list(30), list(30, 40), list(10, 20)},
		0x2e: {list("b", 1, 1), list(40), list(30, 10, 20)},
		0x2f: {list(30, 0), list(30, 40), list(10, 20)},
	} {
		in, other := any(l), any(m)
		if kind&stepMap != 0 {
			in, other = m, l
		}
		path := list(kind, c.arguments)
		requireExamples(t, OpCDTRead, []example{
			{in, list(selectInPath, path, selectValues), c.chosen},
			{in, list(selectInPath, list(kind|stepInverted, c.arguments), selectValues), c.others},
			{in, list(selectInPath, path, selectCount), len(c.chosen)},
			{in, list(selectInPath, path, selectExists), len(c.chosen) > 0},
			{other, list(selectInPath, path, selectCount), 0},
			{in, list(selectInPath, list(kind, 1), selectValues), Parameter},
		})
	}
	requireExamples(t, OpCDTModify, []example{
		{l, list(selectInPath, list(0x19, list(0, 2)), selectChange, list(exRemove)), list(30, 40)},
	})
}

func TestExistsStopsAtTheFirstMatch(t *testing.T) {
	five := list(stepChildren, list(exEq, elementOf(typeInteger), 5))
	deep := append(list(stepChildren, true), five...)
	requireExamples(t, OpCDTRead, []example{
		{list(5, "a"), list(selectInPath, five, selectExists), true},
		{list(5, "a"), list(selectInPath, five, selectCount), Parameter},
		{list("a", 5), list(selectInPath, five, selectExists), Parameter},
		{list("a", 5), list(selectInPath, five, selectExists|selectNoFail), true},
		{list(list(4), 7, list(5), list("a")), list(selectInPath, deep, selectExists), true},
		{list(list(4), 5), list(selectInPath, deep, selectExists), false},
	})
}

func TestSubcodes(t *testing.T) {
	l, b := list(1), bytesOf(1)
	k, minhash := sketchOf(t, 6, 0, 0, 3), sketchOf(t, 6, 4, 0, 3)
	inapplicable := func(subcode uint8) Status { return Status{NotApplicable, subcode} }
	parameter := func(subcode uint8) Status { return Status{Parameter, subcode} }
	for i, c := range []struct {
		before any
		op     Op
		want   Status
	}{
		{l, onB(OpCDTRead, 19, returnValue, 9), inapplicable(SubIndex)},
		{l, onB(OpCDTRead, 21, returnValue, 9), inapplicable(SubRank)},
		{l, onB(OpCDTRead, inPath, list(stepList|stepByRank, 9), list(16)), inapplicable(SubRank)},
		{l, onB(OpCDTModify, 3, -9, 1), inapplicable(SubIndex)},
		{l, onB(OpCDTModify, 3, 9, 1, listBounded), inapplicable(SubBoundedList)},
		{l, onB(OpCDTRead, 19, 42, 0), inapplicable(0)},
		{l, onB(OpExpRead, list(exCall, int(typeInteger), 0, list(17, 9), binOf(typeList, "b"))), inapplicable(0)},
		{b, onB(OpBitsRead, 50, -9, 1), parameter(SubBitOffset)},
		{b, onB(OpBitsRead, 50, 0, 0), parameter(SubBitSize)},
		{b, onB(OpBitsRead, 50, "a", 0), parameter(0)},
		{b, onB(OpBitsModify, 0, maxMessage), parameter(SubResize)},
		{nil, onB(OpHLLModify, 1, list(1), -1, -1), inapplicable(SubNoIndexBits)},
		{nil, onB(OpHLLModify, 3), Status{BinNotFound, SubNoSketch}},
		{k, onB(OpHLLModify, 2, list(sketchOf(t, 4, 0, 0, 3))), inapplicable(SubFewerIndexBits)},
		{minhash, onB(OpHLLModify, 2, list(k)), inapplicable(SubFewerMinhash)},
		{minhash, onB(OpHLLModify, 4, 4), inapplicable(SubFoldMinhash)},
		{k, onB(OpHLLModify, 4, 8), inapplicable(SubFoldIndexBits)},
		{k, onB(OpHLLRead, 53, list(minhash, minhash, minhash)), inapplicable(SubMinhashMismatch)},
		{"a", onB(OpTextRead, 7), inapplicable(SubConversion)},
		{"!", onB(OpTextRead, 15), inapplicable(SubBase64)},
		{bytesOf(0xff), Op{Code: OpToText, Name: "b"}, inapplicable(SubUTF8)},
		{"a", onB(OpTextRead, 3, "\xff"), parameter(SubUTF8)},
		{"a", onB(OpTextRead, 3, 1), parameter(SubTextArguments)},
		{"a", onB(OpTextRead, 50), parameter(SubTextOperation)},
		{"a", onB(OpTextRead, inPath, list(0x14, 0), list(0)), parameter(SubTextPath)},
		{"a", onB(OpTextRead, 16, "("), parameter(SubPattern)},
	} {
		stored := storedRecord(t, map[string]value{"b": alone(c.before), "s": textValue("a")})
		excused := Op{Code: OpTextModify, Name: "s", Value: pack(list(66, list("(", ""), 0, writeNoFail))}
		_, _, status := ApplyWithStatus(stored, []Op{excused, c.op}, Env{})
		require.Equal(t, c.want, status, "case %d", i)
	}
}

func TestOperandTypes(t *testing.T) {
	call := func(module int, request []any, on any) any {
		return list(exCall, int(typeInteger), module, request, on)
	}
	size, inList := list(16), list(inPath, list(stepList, 0), list(51, 0, 1))
	for i, c := range []struct {
		expression any
		want       error
	}{
		{call(moduleCDT, size, binOf(typeText, "b")), errNotCollection},
		{call(moduleCDT|0x40, list(11), 5), errNotCollection},
		{call(moduleBits, list(51, 0, 1), binOf(typeList, "b")), errNotBlob},
		{call(moduleHLL, list(50), binOf(typeText, "b")), errNotSketch},
		{call(moduleCDT, size, binOf(typeMap, "b")), nil},
		{call(moduleCDT, size, list(exUnknown)), nil},
		{call(moduleBits, inList, binOf(typeList, "b")), nil},
		{call(moduleHLL|0x40, list(0, 4), nil), nil},
	} {
		filter := list(exEq, c.expression, 0)
		selection := list(selectInPath, list(stepChildren, filter), selectCount)
		_, err := NewClientFilter(pack(filter))
		require.Equal(t, c.want, err, "case %d", i)
		require.Equal(t, c.want, CheckOperands(pack(call(moduleCDT, selection, binOf(typeList, "b")))), "case %d", i)
		require.Equal(t, c.want, CheckOps([]Op{{Code: OpRead}, onB(OpExpWrite, c.expression, expMayFail)}), "case %d", i)
		require.Equal(t, c.want, CheckOps([]Op{onB(OpCDTRead, selection...)}), "case %d", i)
		_, code := NewFilter(pack(filter))
		require.Equal(t, OK, code, "log entries and stored filters stay valid")
	}
}

func TestOnlyRevisedIndexesHaveTheNewRules(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": listOf(1, 2)})
	size := list(exCall, int(typeInteger), moduleCDT, list(numberOfCount), binOf(typeList, "b"))
	old := Index{Type: ParticleInteger, Expression: string(pack(size))}
	revised := old
	revised.Revised = true
	requireValue(t, nil, old.source(stored))
	requireValue(t, 2, revised.source(stored))
	require.NoError(t, revised.Check())
	require.NotEqual(t, old.ID(), revised.ID())
	require.True(t, old.SameSource(revised))
	require.Error(t, (&Index{Type: ParticleInteger, Bin: "b", Revised: true}).Check())
}
