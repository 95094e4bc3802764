package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A name has no type byte, so its first letter can be anything, and it may come in any form of string.
func TestNamesInExpressions(t *testing.T) {
	for name, want := range map[string]any{
		"\xa1b": ParticleInteger, "\xd9\x01b": ParticleInteger, "\xda\x00\x01b": ParticleInteger, "\xdb\x00\x00\x00\x01b": ParticleInteger,
		"\xa0": ParticleNone, "\xd9\x00": ParticleNone, "\xd9\x01\x01": ParticleNone, "\xa2\x03b": ParticleNone,
		"b": Parameter, "\xc4\x01b": Parameter, "\xdc\x00\x01b": Parameter,
	} {
		requireExpressions(t, 7, list(82, raw(name)), want)
	}
}

func TestTypesAndPartsOutOfRange(t *testing.T) {
	for _, is := range list(-1, 10, 258, "text") {
		requireExpressions(t, 7, list(exBin, is, plain("b")), Parameter, list(80, is), Parameter, list(exElement, is, 1), Parameter)
	}
	for _, part := range list(-1, 3, "text") {
		requireExpressions(t, 7, list(exElement, int(typeInteger), part), Parameter)
	}
}

// Clients write "unknown" in one branch to make an operation do nothing.
func TestUnknownFitsEveryType(t *testing.T) {
	unknown := list(exUnknown)
	requireExpressions(t, nil,
		list(exCond, false, unknown, 5), 5,
		list(exCond, true, 5, unknown), 5,
		list(exCond, true, unknown, 5), NotApplicable,
		list(exAdd, unknown, unknown), NotApplicable,
		list(exCond, true, unknown, false, 5, "text"), Parameter,
		list(exCond, true, 5, false, unknown, "text"), Parameter,
		list(exNot, list(exCond, true, unknown, 5)), Parameter,
	)
	f, code := NewFilter(pack(unknown))
	require.Equal(t, OK, code)
	require.False(t, f.Match(nil, Env{}))
	requireExamples(t, OpCDTRead, []example{{list(1), list(selectInPath, list(stepChildren, unknown), selectValues|selectNoFail), list()}})
}

func TestUnknownIsNotNil(t *testing.T) {
	const aList, changed = int(typeList), 0x40
	b, absent := binOf(typeList, "b"), binOf(typeList, "absent")
	isNil := func(index int) any { return list(exEq, list(exCall, int(typeNil), 0, list(17, index), b), nil) }
	requireExpressions(t, list(nil, 1),
		list(exIn, nil, b), true,
		list(exIn, absent, b), NotApplicable,
		list(exIn, 1, absent), NotApplicable,
		list(exCall, aList, changed, list(1, absent), b), NotApplicable,
		list(exCall, aList, changed, list(1, 5), absent), NotApplicable,
		isNil(0), true,
		isNil(1), NotApplicable,
		list(exCall, int(typeInteger), 0, list(17, 0), b), NotApplicable,
	)
	requireExamples(t, OpCDTModify, []example{{list(nil), list(selectInPath, list(stepList, 0), selectChange, elementOf(typeInteger)), NotApplicable}})
}

func TestArithmeticWithOneOperand(t *testing.T) {
	for code, want := range map[int]int{exAdd: 6, exSub: -6, exMul: 6, exDiv: 0, 32: 6, 33: 6, 34: 6, 50: 6, 51: 6} {
		requireExpressions(t, nil, list(code, 6), want)
	}
}

func TestFlagsOfAnExpressionWriteTogether(t *testing.T) {
	unknown := list(exUnknown)
	for _, c := range []struct {
		what  any
		flags int
		code  uint8
		after any
	}{
		{7, expNoFail, OK, 7},
		{nil, expNoFail, OK, 1},
		{nil, writeCreateOnly, BinExists, nil},
		{nil, writeUpdateOnly | expNilRemoves, OK, nil},
		{unknown, expNoFail, NotApplicable, nil},
		{unknown, expMayFail | expNilRemoves, OK, 1},
		{unknown, expMayFail | writeCreateOnly, BinExists, nil},
		{geoText([]byte("{}")), expNoFail | expMayFail, GeoInvalid, nil},
	} {
		after, _, code := attempt(t, 1, onB(OpExpWrite, c.what, c.flags))
		require.Equal(t, c.code, code, "%v", c)
		requireValue(t, c.after, after, c)
	}
}
