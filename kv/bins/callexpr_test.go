package bins

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A selection by rank returns its entries in the order of their values. A call on that result must
// still find every key, although maps are searched by bisection.
func TestCallOnAMapInRankOrder(t *testing.T) {
	scores := pairs{"ann", 30, "bob", 20, "cy", 10, "dan", 0}
	for name, returns := range map[string]int{"entries": returnEntries, "unordered map": returnMap} {
		t.Run(name, func(t *testing.T) {
			best := list(exCall, int(typeMap), 0, list(106, returns, -3, 3), binOf(typeMap, "b"))
			scoreOf := func(who string) any {
				return list(exCall, int(typeInteger), 0, list(97, returnValue, who), best)
			}
			changed := list(exCall, int(typeMap), 0x40, list(67, "ann", 31), best)
			requireExpressions(t, scores,
				scoreOf("ann"), 30,
				scoreOf("bob"), 20,
				scoreOf("cy"), 10,
				scoreOf("dan"), NotApplicable,
				changed, pairs{"ann", 31, "bob", 20, "cy", 10},
				list(exEq, best, scores[:6]), true,
				list(exEq, scores[:6], best), true,
				list(exIn, best, list(exQuote, list(scores[:6]))), true,
				list(101, best), list("cy", "bob", "ann"), // the ranking itself is kept
			)
		})
	}
}

// The recordings are of operations on bins. They vouch for calls in expressions too, as long as
// the two agree: in the result of a read, in the value after a change, and in failing.
func TestCallsAgreeWithOperations(t *testing.T) {
	agreed := 0
	for seed := range uint64(1000) {
		d := newDice(seed)
		subject, changes := oneOf(d, subjects...), d.IntN(2)
		before, opcode, requestSeed := d.argument(subject.kind), subject.read+byte(changes), d.Uint64()

		after, want, code := attempt(t, before, onB(opcode, newDice(requestSeed).request(opcode, false)...))
		if changes == 1 {
			want = after
		}

		request := newDice(requestSeed).request(opcode, true)
		if strings.Contains(string(pack(request)), "\xd4\xff") {
			continue // a wildcard or infinity by itself is no operand
		}
		call := list(exCall, int(typeOf[want.particle]), subject.module|changes<<6, request, binOf(subject.is, "b"))
		_, got, callCode := attempt(t, before, onB(OpExpRead, call))
		if code != OK {
			require.Equal(t, NotApplicable, callCode, "seed %d", seed)
			continue
		}
		require.Equal(t, OK, callCode, "seed %d", seed)
		requireValue(t, want, got, "seed", seed)
		agreed++
	}
	require.Greater(t, agreed, 200)
}

// The expressions of a selection are compiled by themselves, so maxDepth does not limit selections
// inside each other. The budget has to, or a request could overflow the stack.
func TestNestedSelectionsAreBoundedByTheBudget(t *testing.T) {
	cost := func(depth int) budget {
		var e any = true
		for range depth {
			e = raw(string(pack(list(exCall, int(typeBool), 0, list(selectInPath, list(stepChildren, e), 0), nil))))
		}
		left := maxWork
		compile(pack(e), &left)
		return maxWork - left
	}
	require.Greater(t, cost(400), 3*cost(200), "each level pays for all that is inside it")
}
