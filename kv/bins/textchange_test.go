package bins

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWriteFlagsOfEveryTextChange(t *testing.T) {
	for _, c := range []struct {
		request      []any
		ofAb, ofNone any // what it makes of "Ab" and of a missing bin
	}{
		{list(50, 1, "x"), "Axb", "x"},
		{list(51, 1, "xy"), "Axy", "xy"},
		{list(52, list("x", "y")), "Abxy", "xy"},
		{list(53, 0, 1), "b", nil},
		{list(54, list("b", "x")), "Ax", nil},
		{list(57), "ab", nil},
		{list(63, 3, "x"), "xAb", "xxx"},
		{list(64, 0, "x"), "Ab", ""},
		{list(65, 2), "AbAb", ""},
		{list(66, list(".$", "x"), 0), "Ax", nil},
		{list(67, "x"), "Abx", "x"},
	} {
		with := func(flags int) []any { return slices.Concat(c.request, list(flags)) }
		requireExamples(t, OpTextModify, []example{
			{"Ab", with(writeNoFail), c.ofAb},
			{"Ab", with(writeUpdateOnly), c.ofAb},
			{nil, with(0), c.ofNone},
			{nil, with(writeUpdateOnly), nil},
			{nil, with(writeCreateOnly | writeUpdateOnly), Parameter},
			{list("Ab"), list(inPath, list(stepList, 0), with(writeCreateOnly)), Parameter},
			{7, with(writeNoFail), BinType},
		})
		if c.ofNone != nil {
			requireExamples(t, OpTextModify, []example{
				{nil, with(writeCreateOnly), c.ofNone},
				{"Ab", with(writeCreateOnly), BinExists},
				{"Ab", with(writeCreateOnly | writeNoFail), "Ab"},
			})
		}
	}
}

func TestSenselessTextChanges(t *testing.T) {
	requireExamples(t, OpTextModify, []example{
		{"a", list(63, -1, "x"), Parameter},
		{"a", list(66, list("(", "x")), Parameter},
		{"a", list(65, -1, writeCreateOnly), Parameter}, // the first fault is the one reported
	})
}

// In an expression the result is not stored, so the limit of records does not catch it.
func TestLongestTextThatAChangeMakes(t *testing.T) {
	repeated := list(exCall, int(typeText), 0x43, list(65, MaxBytes), "a")
	requireExpressions(t, nil,
		list(exGt, repeated, "a"), true,
		list(exCall, int(typeText), 0x43, list(67, "a"), repeated), NotApplicable,
	)
}

// A refusal after the text has been built would come too late for the memory.
func TestHugeReplacementIsNotBuilt(t *testing.T) {
	long := strings.Repeat("a", 3000)
	for number, pair := range map[int64][]any{55: list("a", long), 66: list("a+", strings.Repeat("$0", 3000))} {
		for _, level13 := range []bool{false, true} {
			q := request{args: arguments{rest: pack(pair), left: 1, level13: level13, maxBytes: MaxBytes}}
			c := (&scope{left: maxWork}).newTextCall(textValue(long), &q)
			require.Zero(t, len(textChanges[number].run(&c)))
			require.Equal(t, TooBig, c.code)
		}
	}
}
