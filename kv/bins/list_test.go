package bins

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// listModel is an unordered list of integers and nils, with the operations that go by position. Each
// returns its result, or the code of its refusal.
type listModel []any

func (l *listModel) index(i int) int {
	if i < 0 {
		return i + len(*l)
	}
	return i
}

// write replaces up to n elements from i on.
func (l *listModel) write(i, n, flags int, result func() any, vs ...any) any {
	if i = l.index(i); i < 0 || i > len(*l) && flags == listBounded {
		return NotApplicable
	}
	*l = append(*l, make([]any, max(0, i-len(*l)))...)
	*l = slices.Replace(*l, i, min(i+n, len(*l)), vs...)
	return result()
}

func (l *listModel) take(i, n int) (taken []any) {
	i = l.index(i)
	from, to := max(0, min(i, len(*l))), max(0, min(i+n, len(*l)))
	taken = slices.Clone((*l)[from:to])
	*l = slices.Delete(*l, from, to)
	return taken
}

func (l *listModel) step(d dice) (request []any, result any) {
	i, n, v, flags := d.around(len(*l)+2), d.IntN(5), d.IntN(300), oneOf(d, 0, listBounded)
	size := func() any { return len(*l) }
	switch d.IntN(10) {
	case 0:
		return list(2, list(v, n)), l.write(len(*l), 0, 0, size, v, n)
	case 1:
		return list(3, i, v, flags), l.write(i, 0, flags, size, v)
	case 2, 3:
		return list(4, i, times(n+1, v), flags), l.write(i, 0, flags, size, times(n+1, v)...)
	case 4:
		return list(9, i, v, flags), l.write(i, 1, flags, func() any { return nil }, v)
	case 5:
		return list(5, i), append(l.take(i, 1), NotApplicable)[0]
	case 6:
		return list(6, i, n), l.take(i, n)
	case 7:
		return list(8, i, n), len(l.take(i, n))
	case 8:
		kept := l.take(i, 8*n)
		result, *l = len(*l), kept
		return list(10, i, 8*n), result
	}
	*l = distinct(*l)
	return list(13, 2), nil
}

// The recordings are of single operations on short lists. Here they follow each other, and the list grows
// and shrinks across the length at which its header changes.
func TestListByPositionAgainstASlice(t *testing.T) {
	d, longest := newDice(22), 0
	var l listModel
	for range 1500 {
		before := listOf(l...)
		request, want := l.step(d)
		after, result, code := attempt(t, before, onB(OpCDTModify, request...))
		refusal, refused := want.(uint8)
		if require.Equal(t, refusal, code, "%v on %x", request, before.data); !refused {
			requireValue(t, want, result, before, request)
			requireValue(t, []any(l), after, before, request)
		}
		longest = max(longest, len(l))
	}
	require.Greater(t, longest, 16)
}

func TestOrderedListStaysSortedUnderIncrements(t *testing.T) {
	d, want := newDice(23), list(0, 10, 20, 30, 40)
	got := flagged(want, ordered)
	for range 100 {
		i, by := d.IntN(len(want)), d.around(25)
		want[i] = want[i].(int) + by
		var sum value
		got, sum = do(t, got, OpCDTModify, 12, i, by)
		requireValue(t, want[i], sum)
		want = rising(want)
		requireValue(t, flagged(want, ordered), got)
	}
}

// Of equal elements any may have any of their ranks, but none may be returned twice or removed in place of another value.
func TestRanksAmongEqualElements(t *testing.T) {
	d := newDice(24)
	for range 200 {
		var vs []any
		for range 1 + d.IntN(20) {
			vs = append(vs, d.IntN(4))
		}
		from := d.IntN(len(vs))
		to := from + d.IntN(len(vs)-from+1)
		after, taken := do(t, listOf(vs...), OpCDTModify, 39, returnValue, from, to-from)
		requireValue(t, rising(vs)[from:to], sorted(taken), vs)
		requireValue(t, slices.Delete(rising(vs), from, to), sorted(after), vs)
	}
}

func TestJoinUndoesSplit(t *testing.T) {
	for _, text := range []string{"", ",", "a,,é,", "no separator"} {
		for _, separator := range []string{"", ",", ",,"} {
			_, parts := do(t, textValue(text), OpTextRead, 14, separator)
			requireExamples(t, OpCDTRead, []example{{parts, list(numberOfJoin, separator), text}})
		}
	}
	requireExamples(t, OpCDTRead, []example{{list("a", 1), list(numberOfJoin), Parameter}, {list("a"), list(numberOfJoin, 1), Parameter}})
}

func TestIncrementMakesAListOfTheGivenOrder(t *testing.T) {
	requireExamples(t, OpCDTModify, []example{
		{nil, list(12, 0, 5, ordered), flagged(list(5), ordered)},
		{list(1, 2), list(12, 0, 5, ordered), list(6, 2)},
	})
}

func TestAddingNoUniqueValuesToAnEmptyList(t *testing.T) {
	requireExamples(t, OpCDTModify, []example{{list(), list(2, list(), 0, listUnique), list()}})
}

func TestWildcardCoversAllThatFollowsIt(t *testing.T) {
	a, b := pack(list(list(wildcard, 1), 2)), pack(list(list(7, 8, 9), 3))
	require.Zero(t, compare(a, b))
	require.Zero(t, compare(b, a))
}
