package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// outcome is the code of a refusal, or else the bin and the result of an operation.
type outcome struct {
	code          uint8
	after, result any
}

// Each case has the outcome of the original, and the one that entries of level 0 must keep.
func TestRulesOfBothLevels(t *testing.T) {
	const unique, bounded, noFail, partial = listUnique, listBounded, listNoFail, listPartial
	modify := func(request ...any) Op { return onB(OpCDTModify, request...) }
	joining := func(v any) Op { op := writeOf("b", alone(v)); op.Code = OpAppend; return op }
	refused := func(code uint8) outcome { return outcome{code: code} }
	l, sorted := list(1, 2), flagged(list(1, 2), ordered)
	k, more := sketchOf(t, 4, 0, 0, 3), sketchOf(t, 4, 0, 0, 6)
	counted := func(k value) value { return readSketch(k.data).valueAt(true) }
	unknownValue := list(81, 2, plain("none"))
	for name, c := range map[string]struct {
		before      any
		op          Op
		now, level0 outcome
	}{
		"increment, unique":              {l, modify(12, 0, 1, 0, unique), refused(ElementExists), outcome{OK, list(2, 2), 2}},
		"increment, unique, no fail":     {l, modify(12, 0, 1, 0, unique|noFail), outcome{OK, l, 2}, outcome{OK, list(2, 2), 2}},
		"increment by 0, unique":         {l, modify(12, 0, 0, 0, unique), outcome{OK, l, 1}, outcome{OK, l, 1}},
		"increment, unique, ordered":     {sorted, modify(12, 0, 1, 0, unique), refused(ElementExists), outcome{OK, flagged(list(2, 2), ordered), 2}},
		"increment, bounded, no fail":    {l, modify(12, 9, 5, 0, bounded|noFail), outcome{OK, l, 5}, refused(NotApplicable)},
		"increment beyond, ordered":      {sorted, modify(12, 3, 5), refused(NotApplicable), outcome{OK, flagged(list(nil, 1, 2, 5), ordered), 5}},
		"insert, bounded, no fail":       {l, modify(3, 9, 7, bounded|noFail), outcome{OK, l, 2}, refused(NotApplicable)},
		"insert items, bounded, no fail": {l, modify(4, 9, list(7, 8), bounded|noFail), outcome{OK, l, 2}, refused(NotApplicable)},
		"insert before the first":        {l, modify(3, -9, 7, bounded|noFail), refused(NotApplicable), refused(NotApplicable)},
		"set, bounded, no fail":          {l, modify(9, 9, 7, bounded|noFail), outcome{OK, l, nil}, refused(NotApplicable)},
		"set to itself, unique":          {l, modify(9, 0, 1, unique), outcome{OK, l, nil}, refused(ElementExists)},
		"set to another, unique":         {l, modify(9, 0, 2, unique), refused(ElementExists), refused(ElementExists)},
		"items that repeat":              {l, modify(2, list(7, 7), 0, unique), refused(NotApplicable), refused(ElementExists)},
		"partial without no fail":        {l, modify(2, list(2, 7), 0, unique|partial), outcome{OK, list(1, 2, 7), 3}, refused(ElementExists)},

		"path through a number": {list(5), onB(OpCDTRead, inPath, list(stepList, 0, stepList, 0), list(16)), refused(NotApplicable), refused(BinType)},
		"path to a number":      {list(5), onB(OpCDTRead, inPath, list(stepList, 0), list(16)), refused(BinType), refused(BinType)},
		"key of a list":         {list(l), onB(OpCDTRead, inPath, list(stepMap|stepByKey, 0), list(16)), refused(NotApplicable), refused(BinType)},
		"unknown return type":   {l, onB(OpCDTRead, 19, 42, 0), refused(NotApplicable), refused(Parameter)},
		"append to no bin":      {nil, joining(l), outcome{OK, l, nil}, refused(Parameter)},
		"append a number":       {"a", joining(1), refused(BinType), refused(Parameter)},
		"create only, unknown":  {1, onB(OpExpWrite, unknownValue, writeCreateOnly), refused(BinExists), refused(NotApplicable)},
		"update only, unknown":  {nil, onB(OpExpWrite, unknownValue, writeUpdateOnly|expNoFail), outcome{}, refused(NotApplicable)},
		"record size":           {1, onB(OpExpRead, list(74), 0), outcome{OK, 1, 64}, outcome{OK, 1, 28}},
		"device size":           {1, onB(OpExpRead, list(65), 0), outcome{OK, 1, 64}, outcome{OK, 1, 0}},

		"sketch as bytes":      {k, onB(OpHLLModify, 2, list(bytesOf(more.data...))), outcome{OK, more, nil}, refused(Parameter)},
		"one sketch as bytes":  {k, onB(OpHLLRead, 51, bytesOf(more.data...)), outcome{OK, k, more}, refused(Parameter)},
		"no sketches":          {k, onB(OpHLLRead, 52, list()), refused(Parameter), outcome{OK, k, 3}},
		"add without bits":     {nil, onB(OpHLLModify, 1, list(1), -1, -1), refused(NotApplicable), refused(Parameter)},
		"add with other bits":  {k, onB(OpHLLModify, 1, list(0), 9, -1), outcome{OK, k, 0}, refused(NotApplicable)},
		"cached count of add":  {k, onB(OpHLLModify, 1, list(0), -1, -1), outcome{OK, k, 0}, outcome{OK, counted(k), 0}},
		"cached count of copy": {nil, writeOf("b", k), outcome{OK, k, nil}, outcome{OK, counted(k), nil}},
	} {
		t.Run(name, func(t *testing.T) {
			stored := storedRecord(t, map[string]value{"b": alone(c.before), "keep": integer(1)})
			for level0, want := range map[bool]outcome{false: c.now, true: c.level0} {
				next, results, code := Apply(stored, []Op{c.op}, Env{Level0: level0})
				if require.Equal(t, want.code, code, "level 0: %t", level0); code != OK {
					continue
				}
				var result value
				if len(results) > 0 {
					result = value{results[0].Particle, results[0].Value}
				}
				requireValue(t, want.after, binsOf(t, next)["b"], "level 0", level0)
				requireValue(t, want.result, result, "level 0", level0)
			}
		})
	}
}

func TestSizeOfARecord(t *testing.T) {
	total := func(v value, setLen, keyLen int, expires bool) int {
		var s Size
		s.AddBin(1, v.particle, v.data)
		return s.Total(setLen, keyLen, expires)
	}
	require.Equal(t, 48, total(integer(1), 0, 0, false))
	require.Equal(t, 48, total(integer(1<<32-1), 0, 0, false))
	require.Equal(t, 64, total(integer(-1), 0, 0, false))
	require.Equal(t, 48, total(alone("a"), 0, 0, false))
	require.Equal(t, 64, total(alone("ab"), 0, 0, false))
	require.Equal(t, 64, total(integer(1), 4, 9, true))
	require.Equal(t, 80, total(integer(1), 5, 9, true))
	require.Zero(t, new(Size).Total(4, 9, true))
}
