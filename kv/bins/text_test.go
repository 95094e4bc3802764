package bins

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// textCases are a text, an operation, and its result, the text afterwards, or its code.
var textCases = []struct {
	text    any
	request []any
	want    any
}{
	{"héllo", list(0), 5},
	{"héllo", list(1, 1, -1), "éll"},
	{"héllo", list(1, 4, 2), ""},
	{"héllo", list(2, -4), "é"},
	{"éabab", list(3, "ab", -1), 3},
	{"éabab", list(3, "ab", 3), -1},
	{"e\u0301x", list(5, "é"), true},
	{"-12", list(7), -12},
	{"inf", list(8), NotApplicable},
	{"5", list(10, 2), false},
	{"5.0", list(10, 2), true},
	{"A1", list(11), true},
	{"a,,é", list(14, ","), list("a", "", "é")},
	{"aé", list(14), list("a", "é")},
	{"AUI=", list(15), value{ParticleBytes, []byte{1, 0x42}}},
	{"x\nAb1", list(16, `^a\w\d`, 3), true},
	{"x\nAb1", list(16, `^a\w\d`, 1), false},
	{"x", list(17), Parameter},
	{7, list(0), BinType},
	{"\xff", list(0), InvalidEncoding},
	{"héllo", list(50, -3, "_"), "hé_llo"},
	{"héllo", list(51, 1, "ab"), "hablo"},
	{"a", list(52, list("b", "c")), "abc"},
	{"héllo", list(53, 2), "hé"},
	{"aaa", list(54, list("a", "b")), "baa"},
	{"aaa", list(55, list("a", "")), ""},
	{"straße", list(56), "STRASSE"},
	{"e\u0301", list(59), "é"},
	{" a ", list(60), "a "},
	{"é", list(63, 4, "äb"), "äbäé"},
	{"a", list(64, 1<<50, "x"), Parameter},
	{"ab", list(65, 1<<62), Parameter},
	{"ab", list(65, MaxBytes), TooBig},
	{"ab", list(65, -1, writeNoFail), "ab"},
	{"a1b2", list(66, list(`(\d)`, `$1x\$`), 16), "a1x$b2x$"},
	{"a1b2", list(66, list(`\d`, ``), 0), "ab2"},
	{"a", list(67, "b", writeCreateOnly), BinExists},
	{"a", list(56, writeCreateOnly|writeNoFail), Parameter},
	{nil, list(68, "b"), "b"},
	{nil, list(68, "b", writeUpdateOnly), nil},
	{nil, list(56), nil},
	{list("a"), list(inPath, list(stepList, 0), list(67, "b")), list("ab")},
}

func textCode(request []any) byte {
	if request[0].(int) < 50 {
		return OpTextRead
	}
	return OpTextModify
}

func TestText(t *testing.T) {
	for _, c := range textCases {
		changes := textCode(c.request) == OpTextModify
		after, got, code := callText(&scope{left: maxWork}, unpacked(pack(c.text)), pack(c.request), changes)
		if want, fails := c.want.(uint8); fails {
			require.Equal(t, want, code, "%v", c)
			continue
		}
		if changes {
			got = after
		}
		require.Equal(t, OK, code, "%v", c)
		require.Equal(t, pack(c.want), got.packed(), "%v", c)
	}
}

// TestReplacingOutOfBudget: it fails, and does not replace only some.
func TestReplacingOutOfBudget(t *testing.T) {
	text, request := textValue(strings.Repeat("a", 5000)), pack(list(66, list("a", "b"), 16))
	for _, s := range []*scope{{left: 200_000}, {left: 1 << 20, env: Env{Level13: true}}} {
		_, _, code := callText(s, text, request, true)
		require.Equal(t, Parameter, code)
	}
}

func TestMakingText(t *testing.T) {
	for want, c := range map[string]struct {
		before  value
		code    byte
		request []any
	}{
		"0.5":  {float(0.5), OpToText, nil},
		"a-b":  {listOf("a", "b"), OpCDTRead, list(numberOfJoin, "-")},
		"QgM=": {value{ParticleBytes, []byte{1, 0x42, 3}}, OpBitsRead, list(numberOfBase64, -2, 0, 1)},
		"77":   {integer(7), OpExpRead, list(list(127, 3, 0x43, list(65, 2), list(99, list(81, 2, plain("b")))))},
	} {
		_, got := do(t, c.before, c.code, c.request...)
		require.Equal(t, textValue(want), got)
	}
}

// Unicode 16 gives ɤ an upper case, and Go 1.27 accepts further names of scripts.
func TestTextIsTheSameForEveryCompiler(t *testing.T) {
	c := textCall{text: "aɤ", args: new(arguments), left: new(maxWork)}
	require.Equal(t, "Aɤ", textChanges[56].run(&c))
	re, _ := c.regexp("(?i)ɤ", 0)
	require.False(t, re.MatchString("\ua7cb"))
	re, _ = c.regexp(`\p{Old_Italic}`, 0)
	require.Nil(t, re)

	before := *c.left
	c.regexp(`\pL`, 0)
	require.EqualValues(t, perWideClass+15*perElement+4*perNewByte*1318, before-*c.left)
}

// Positions count code points, wherever they lie.
func TestPositionsAgainstRunes(t *testing.T) {
	const text = "aé€😀z"
	runes := []rune(text)
	clamp := func(i int) int {
		if i < 0 {
			i += len(runes)
		}
		return max(0, min(i, len(runes)))
	}
	for i := -7; i <= 7; i++ {
		for j := -7; j <= 7; j++ {
			from, to := clamp(i), max(clamp(i), clamp(j))
			requireExamples(t, OpTextRead, []example{{text, list(1, i, j), string(runes[from:to])}})
			requireExamples(t, OpTextModify, []example{{text, list(53, i, j), string(runes[:from]) + string(runes[to:])}})
		}
		at := clamp(i)
		var overwritten any = string(runes[:at]) + "ßy" + string(runes[clamp(at+2):])
		if max(i, -i) > len(runes) {
			overwritten = Parameter
		}
		requireExamples(t, OpTextModify, []example{{text, list(51, i, "ßy"), overwritten}})
	}
}

// The size is judged before the text is made.
func TestTextThatWouldBeHuge(t *testing.T) {
	long := strings.Repeat("a", 20_000)
	requireExamples(t, OpTextModify, []example{
		{long, list(55, list("a", long)), TooBig},
		{long, list(66, list("a+", strings.Repeat("$0", 1000))), TooBig},
		{long, list(55, list("", long)), Parameter},
		{"", list(65, math.MaxInt64), ""},
		{"a", list(63, 5, ""), Parameter},
	})
	requireExamples(t, OpCDTRead, []example{{times(1000, ""), list(numberOfJoin, long), TooBig}})
}

func TestSearchingInText(t *testing.T) {
	const composed, apart = "caf\u00e9", "cafe\u0301"
	requireExamples(t, OpTextRead, []example{
		{"€aXaXa", list(3, "a"), 1},
		{"€aXaXa", list(3, "a", 3), 5},
		{"€aXaXa", list(3, "a", -3), 1},
		{"€aXaXa", list(3, "a", -4), -1},
		{"€aXaXa", list(3, "a", math.MinInt64), -1},
		{"€aXaXa", list(3, "a", 0), Parameter},
		{"e\u0301 " + apart, list(3, composed), 3},
		{"a " + composed, list(3, apart), 2},
		{composed + "s", list(4, apart), true},
		{composed + "s", list(6, apart), false},
		{"le " + apart, list(6, composed), true},
		{"le " + apart, list(5, composed), false},
		{apart, list(5, "cafe"), false},
		{"a\nb", list(16, "a.b"), false},
		{"a\nb", list(16, "a.b", 4), true},
		{"a", list(16, "("), Parameter},
		{"a", list(4, "\xff"), Parameter},
		{"a", list(4, bytesOf('a')), Parameter},
	})
}

func TestNumbersInText(t *testing.T) {
	no := any(NotApplicable)
	for text, as := range map[string][2]any{
		"0": {0, 0.0}, "+7": {7, 7.0}, "010": {10, 10.0}, "-2.50": {no, -2.5}, "1e3": {no, 1000.0},
		"-9223372036854775808": {math.MinInt64, -0x1p63}, "9223372036854775808": {no, 0x1p63},
		"": {no, no}, " 1": {no, no}, "1_0": {no, no}, "0x1p2": {no, no}, "NaN": {no, no}, "1e999": {no, no},
	} {
		requireExamples(t, OpTextRead, []example{
			{text, list(7), as[0]},
			{text, list(8), as[1]},
			{text, list(10), as[0] != no || text == "-2.50"},
			{text, list(10, 1), as[0] != no},
			{text, list(10, 3), Parameter},
		})
	}
}

func TestCaseSpaceAndBytesOfText(t *testing.T) {
	requireExamples(t, OpTextRead, []example{
		{"é€", list(9), 5},
		{"é", list(13), bytesOf(0xc3, 0xa9)},
		{"Aé", list(11), false},
		{"aÉ", list(12), false},
		{"aé", list(12), true},
		{"not base64", list(15), NotApplicable},
	})
	requireExamples(t, OpTextModify, []example{
		{"ΣΟΦΟΣ", list(57), "σοφος"}, // a final sigma has a form of its own
		{"Maß ς", list(58), "mass σ"},
		{"\u2003a b\n", list(61), "\u2003a b"},
		{"\u2003a b\n", list(62), "a b"},
		{"é", list(64, 4, "äb"), "éäbä"},
		{"long", list(64, 2, "x"), "long"},
		{"ab", list(65, 0), ""},
		{"e\u0301e\u0301", list(55, list("é", "e")), "ee"},
		{"John Doe", list(66, list(`(\w+) (\w+)`, "$2, $1")), "Doe, John"},
		{"a", list(54, list("a")), Parameter},
		{"a", list(52, list("b", 1)), Parameter},
		{"a", list(69), Parameter},
	})
}

func TestWhatCanBeTurnedIntoText(t *testing.T) {
	for _, c := range [][2]any{
		{math.MinInt64, "-9223372036854775808"}, {0.1, "0.1"}, {false, "false"}, {"é", "é"}, {bytesOf('a'), "a"}, {nil, nil},
		{bytesOf(0xff), NotApplicable}, {list(1), BinType}, {pairs{}, BinType},
	} {
		requireExamples(t, OpToText, []example{{c[0], nil, c[1]}})
	}
}

func TestFloatInTextNeedsMoreThanAFraction(t *testing.T) {
	for text, want := range map[string]bool{"1.5": true, "-.5": true, "v1.5": false, "1.5.1": false, "1.": false} {
		requireExamples(t, OpTextRead, []example{{text, list(10, 2), want}})
	}
}
