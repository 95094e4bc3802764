package bins

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The flags no-fail and partial have the same numbers and meaning for lists and maps.
func modelRefusal(flags int, refused bool, code uint8) (_ uint8, carriedOut bool) {
	switch {
	case !refused:
		return OK, true
	case flags&writeNoFail == 0:
		return code, false
	}
	return OK, flags&mapPartial != 0
}

func TestAppendingUniqueValuesAgainstModel(t *testing.T) {
	d := newDice(6)
	for range 400 {
		old, add, order := d.values(d.IntN(6), 1), d.values(1+d.IntN(4), 1), oneOf[byte](d, 0, ordered)
		flags := listUnique | oneOf(d, 0, listNoFail, listNoFail|listPartial)
		want := slices.Clone(old)
		for _, v := range add {
			if !has(want, v) {
				want = append(want, v)
			}
		}
		wantCode, carriedOut := modelRefusal(flags, len(want) < len(old)+len(add), ElementExists)
		for i, v := range add { // elements that repeat each other have another code, if that is noticed first
			if wantCode == OK || has(old, v) && order != ordered {
				break
			}
			if has(add[:i], v) {
				wantCode = NotApplicable
			}
		}
		if !carriedOut {
			want = old
		}
		if order == ordered {
			want = rising(want)
		}
		after, size, code := attempt(t, flagged(old, order), onB(OpCDTModify, 2, add, 0, flags))
		if require.Equal(t, wantCode, code); code == OK {
			requireValue(t, flagged(want, order), after, old, add, flags)
			requireValue(t, len(want), size)
		}
	}
}

func TestPuttingEntriesAgainstModel(t *testing.T) {
	d := newDice(7)
	for range 400 {
		old, add, only := d.pairs(d.IntN(8), 1), d.pairs(1+d.IntN(4), 1), oneOf(d, 0, writeCreateOnly, writeUpdateOnly)
		flags := only | oneOf(d, 0, writeNoFail, writeNoFail|mapPartial)
		entries, refused := slices.Collect(slices.Chunk(old, 2)), false
		for e := range slices.Chunk(add, 2) {
			switch i, there := slices.BinarySearchFunc(entries, e, func(a, b pairs) int { return modelCompare(a[0], b[0]) }); {
			case there && only == writeCreateOnly, !there && only == writeUpdateOnly:
				refused = true
			case there:
				entries[i] = e
			default:
				entries = slices.Insert(entries, i, e)
			}
		}
		want := old
		wantCode, carriedOut := modelRefusal(flags, refused, []uint8{writeCreateOnly: ElementExists, writeUpdateOnly: ElementNotFound}[only])
		if carriedOut {
			want = slices.Concat(entries...)
		}
		after, _, code := attempt(t, old, onB(OpCDTModify, 68, add, 0, flags))
		if require.Equal(t, wantCode, code); code == OK {
			requireValue(t, want, after, old, add, flags)
		}
	}
}

// Processors differ in these cases, and replicas must not.
func TestArithmeticIsTheSameOnAllMachines(t *testing.T) {
	nan := raw("\xcb\x7f\xf8\x00\x00\x00\x00\x00\x00")
	requireExamples(t, OpCDTModify, []example{
		{list(0), list(12, 0, 1e300), list(math.MinInt64)},
		{list(0), list(12, 0, math.NaN()), list(math.MinInt64)},
		{list(math.MaxInt64), list(12, 0), list(math.MinInt64)},
		{list(math.Inf(1)), list(12, 0, math.Inf(-1)), list(nan)},
		{pairs{1, math.Inf(1)}, list(74, 1, math.Inf(1)), pairs{1, nan}},
	})
	requireExamples(t, OpExpRead, []example{
		{nil, list(list(30, math.Inf(1))), math.MinInt64},
		{nil, list(list(exMul, math.Inf(1), 0.0)), nan},
		{nil, list(list(exLog, -1.0, 2.0)), nan},
	})
	after, _, _ := attempt(t, math.Inf(1), Op{Code: OpAdd, Name: "b", Particle: ParticleFloat, Value: float(math.Inf(-1)).data})
	requireValue(t, nan, after)
}

func TestMalformedRequestsOnCollections(t *testing.T) {
	l, m := list(1), pairs{1, 1}
	requireExamples(t, OpCDTModify, []example{
		{l, list(), Parameter},
		{l, list("append", 1), Parameter},
		{l, list(-1), Parameter},
		{l, list(14), Parameter},
		{l, list(maxCDT), Parameter},
		{l, list(0), Parameter},
		{l, list(1), Parameter},
		{l, list(2, m), Parameter},
		{l, list(3, 0.0, 1), Parameter},
		{l, list(9, 0), Parameter},
		{l, list(12, 0, "1"), Parameter},
		{l, list(13, "down"), Parameter},
		{l, list(32, returnKey, 0), NotApplicable},
		{m, list(67, 1.5, 1), Parameter},
		{m, list(68, l), Parameter},
		{m, list(73, nil, 1), Parameter},
		{m, list(76, 9, 1), NotApplicable},
	})
}

// Reads need no right to write, and do not go through the log.
func TestNoChangeUnderTheCodeOfARead(t *testing.T) {
	requireExamples(t, OpCDTRead, []example{
		{list(1), list(11), Parameter},
		{list(list(1)), list(inPath, list(stepList, 0), list(5, 0)), Parameter},
		{list(1), list(selectInPath, list(stepChildren, true), selectChange, 2), Parameter},
		{pairs{}, list(inPath, list(0x62, "made"), list(16)), NotApplicable},
	})
	requireExamples(t, OpBitsRead, []example{{bytesOf(1), list(7, 0, 8), Parameter}})
	requireExamples(t, OpHLLRead, []example{{nil, list(0, 8, 0), Parameter}})
	requireExamples(t, OpTextRead, []example{{"a", list(56), Parameter}})
}
