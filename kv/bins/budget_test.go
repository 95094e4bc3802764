package bins

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The codes of expressions, as the protocol has them.
const (
	exUnknown, exEq, exNe, exGt, exGe, exLt, exLe   = 0, 1, 2, 3, 4, 5, 6
	exRegex, exGeo, exIn                            = 7, 8, 9
	exAnd, exOr, exNot, exOne                       = 16, 17, 18, 19
	exAdd, exSub, exMul, exDiv, exPow, exLog, exMod = 20, 21, 22, 23, 24, 25, 26
	exBin, exRemove, exElement, exCond              = 81, 100, 122, 123
	exVar, exLet, exQuote, exCall                   = 124, 125, 126, 127
)

func binOf(is dataType, name string) any { return list(exBin, int(is), plain(name)) }

func elementOf(is dataType) any { return list(exElement, int(is), 1) }

func bytesOf(b ...byte) value { return value{ParticleBytes, b} }

func times(n int, vs ...any) []any { return slices.Repeat(vs, n) }

// onB is an operation on the bin b.
func onB(code byte, request ...any) Op { return Op{Code: code, Name: "b", Value: pack(request)} }

// holding evaluates an expression n times and keeps all results.
func holding(n int, e any) any {
	return slices.Concat(list(exLet), times(n, plain("x"), e), list(true))
}

// Each of these requests is short, and makes memory or work in proportion to n and to something
// else that the client chooses. All replicas would repeat that, and again after a restart.
func TestAmplifyingRequestsRunOutOfBudget(t *testing.T) {
	const allowed, large = maxWork / 32, 1 << 16
	each := func(code byte, path []any, rest ...any) []Op {
		return []Op{onB(code, append(list(selectInPath, path), rest...)...)}
	}
	held := func(e any) func(int) []Op {
		return func(n int) []Op { return []Op{onB(OpExpRead, holding(n, e))} }
	}
	first := func(n int) []any { return list(stepChildren, list(exLt, list(exElement, int(typeInteger), 2), n)) }
	stored := storedRecord(t, map[string]value{
		"b":     listOf(append(times(500, pairs{}), geoText(make([]byte, large)))...),
		"text":  textValue(strings.Repeat("a", large)),
		"bytes": bytesOf(make([]byte, large)...),
		"list":  listOf(times(large, 0)...),
		"hll":   newSketch(14, 50).value(),
	})
	for name, c := range map[string]struct {
		n   int
		ops func(n int) []Op
	}{
		"a copy of a bin for each element": {50, func(n int) []Op { return each(OpCDTModify, first(n), selectChange, binOf(typeText, "text")) }},
		"many keys looked up in each element": {100, func(n int) []Op {
			return each(OpCDTRead, append(first(n), stepKeys, times(10_000, 1)), selectValues)
		}},
		"copies of an element": {200, func(n int) []Op {
			return each(OpCDTRead, list(stepList, -1, stepAnd|stepChildren, holding(n, elementOf(typeGeo))), selectValues)
		}},
		"a list checked for each write": {50, func(n int) []Op { return slices.Repeat([]Op{onB(OpExpWrite, binOf(typeList, "list"))}, n) }},
		"bytes made and removed": {200, func(n int) []Op {
			return slices.Repeat([]Op{{Code: OpWrite, Name: "b"}, onB(OpBitsModify, 0, large)}, n)
		}},
		"lookups of the outermost variable": {3000, func(n int) []Op {
			return []Op{onB(OpExpRead, slices.Concat(list(exLet, plain("y"), 1), times(n, plain("x"), list(exVar, plain("y"))), list(1)))}
		}},
		"bytes made of nothing":    {200, held(list(exCall, int(typeBytes), 0x41, list(0, large), bytesOf()))},
		"lists made of nothing":    {500, held(list(exCall, int(typeList), 0x40, list(9, large/4, 1), nil))},
		"copies of a sketch":       {100, held(list(exCall, int(typeHLL), 2, list(51, list(exQuote, list())), binOf(typeHLL, "hll")))},
		"calls on the wrong type":  {200, held(list(exCall, int(typeInteger), 3, list(0), binOf(typeBytes, "bytes")))},
		"a long text sought":       {200, held(list(exIn, binOf(typeText, "text"), list(exQuote, list())))},
		"powers":                   {500, held(list(exPow, 1.5, 1.5))},
		"logarithms":               {500, held(list(exLog, 1.5, 2.5))},
		"patterns that repeat":     {50, held(list(exRegex, 1, plain("(abcdefgh){1000}"), ""))},
		"patterns of wide classes": {10, held(list(exRegex, 1, plain("[^1]"), ""))},
	} {
		t.Run(name, func(t *testing.T) {
			try := func(ops []Op) (code uint8, allocated uint64) {
				r := run{scope: scope{left: allowed}}
				require.True(t, r.rec.decode(stored))
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				code = r.all(ops, false)
				runtime.ReadMemStats(&after)
				return code, after.TotalAlloc - before.TotalAlloc
			}
			code, _ := try(c.ops(1))
			require.Equal(t, OK, code, "once is fine")
			code, allocated := try(c.ops(c.n))
			require.Contains(t, []uint8{Parameter, NotApplicable}, code)
			require.Less(t, allocated, uint64(4*allowed))
		})
	}
}

// A selection that skips what it cannot judge must not pass for complete when the budget has cut it
// short: a filter would let records through that it should not.
func TestExhaustedSelectionIsUnknown(t *testing.T) {
	sevens := list(selectInPath, list(stepChildren, list(exEq, elementOf(typeInteger), 7)), selectValues|selectNoFail)
	selected := list(exCall, int(typeList), 0, sevens, binOf(typeList, "b"))
	stored := storedRecord(t, map[string]value{"b": listOf(append(times(100, 0), 7)...)})
	complete := 0
	for left := budget(0); left < 10_000; left += 50 {
		r := run{scope: scope{left: left}}
		r.rec.decode(stored)
		if o, _, code := r.evaluate(new(onB(OpExpRead, selected))); code == OK {
			require.Equal(t, listOf(7), o.value(), "with a budget of %d", left)
			complete++
		}
	}
	require.Positive(t, complete)
}

// Go leaves it to the processor what a float becomes that no integer holds, and the estimate is stored.
func TestEstimateOfSaturatedSketch(t *testing.T) {
	k := newSketch(minIndex, 0)
	for i := range k.size() {
		k.raise(i, 1<<rankBits-1)
	}
	for _, request := range [][]any{list(50), list(52, list(k.value())), list(53, list(k.value(), k.value()))} {
		_, n := do(t, k.value(), OpHLLRead, request...)
		require.EqualValues(t, 1<<60, n.integer(), "%v", request[0])
	}
}

// Each of these is a few bytes long and works through a whole bin, so it must cost in proportion to that.
func TestWorkOnABinIsPaidFor(t *testing.T) {
	const n = 4000
	text, numbers := textValue(strings.Repeat("a", n)), listOf(times(n/2, 2, 1)...)
	place := shape("Point", "[1,2%s]", strings.Repeat(" ", n))
	asText, asGeo := binOf(typeText, "b"), binOf(typeGeo, "b")
	for name, c := range map[string]struct {
		bin  value
		op   Op
		each budget // at least, for a byte or an element
	}{
		"comparing":            {text, onB(OpExpRead, list(exEq, asText, asText)), 2},
		"turning into text":    {text, onB(OpToText), 1},
		"the same, evaluated":  {text, onB(OpExpRead, list(99, asText)), 1},
		"matching":             {text, onB(OpTextRead, 16, "a{100}[bc]"), 100},
		"matching, evaluated":  {text, onB(OpExpRead, list(exRegex, 1, plain("^b{100}"), asText)), 100},
		"replacing no match":   {text, onB(OpTextModify, 66, list("a{100}[bc]", "")), 100},
		"parsing a place":      {place, onB(OpExpRead, list(exGeo, asGeo, asGeo)), 2 * perGeoByte},
		"storing a place":      {place, onB(OpExpWrite, asGeo), perGeoByte},
		"sorting":              {numbers, onB(OpCDTModify, 13), perElement},
		"finding a rank":       {numbers, onB(OpCDTRead, 21, returnValue, 0), perElement},
		"judging each element": {numbers, onB(OpCDTRead, selectInPath, list(stepChildren, append(list(exAnd), times(50, false)...)), selectValues), 50},
		"joining":              {listOf(times(n, "")...), onB(OpCDTRead, 28, strings.Repeat("-", 50)), 50},
	} {
		for _, env := range []Env{{}, {Level13: true}} {
			r := run{scope: scope{env: env, left: maxWork}}
			r.rec.set("b", c.bin)
			require.Equal(t, OK, r.all([]Op{c.op}, false), name)
			require.GreaterOrEqual(t, maxWork-r.left, n*c.each, name)
		}
	}
}

// A selection inside an expression is compiled again for each element around it.
func TestCompilingIsPaidFor(t *testing.T) {
	e := pack(append(list(exAnd), times(100, true)...))
	for left, want := range map[budget]bool{100 * perElement: false, 110 * perElement: true} {
		_, valid := compile(e, &left)
		require.Equal(t, want, valid)
	}
}
