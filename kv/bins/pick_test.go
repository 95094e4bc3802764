package bins

import (
	"math"
	"testing"
)

// item is an element of a list or map in the model. No two have equal values, so ranks are plain.
type item struct {
	key, value  any
	index, rank int
}

// selector is a way to pick elements: its operations, its arguments, and what it means.
type selector struct {
	ofList, ofMap [2]int // get and remove; 0 = there is none
	args          []any
	takes         func(item) bool
}

func (d dice) items() (items []item) {
	values := distinct(d.values(1+d.IntN(9), 1))
	for index, rank := range d.Perm(len(values)) {
		items = append(items, item{2 * index, values[rank], index, rank})
	}
	return items
}

func (d dice) selectors(items []item) []selector {
	first, count, k := d.around(len(items)+1), d.IntN(5), d.IntN(2*len(items))
	some := rising(list(oneOf(d, items...).value, d.value(1)))
	v, from, less := some[0], first, 0
	if first < 0 {
		from += len(items)
	}
	for _, it := range items {
		if modelCompare(it.value, v) < 0 {
			less++
		}
	}
	in := func(place, from int) bool { return place >= from && place < from+count }
	return []selector{
		{[2]int{22, 35}, [2]int{102, 82}, list(v), func(it item) bool { return modelCompare(it.value, v) == 0 }},
		{[2]int{23, 36}, [2]int{108, 83}, list(some), func(it item) bool { return has(some, it.value) }},
		{[2]int{24, 37}, [2]int{104, 85}, list(first, count), func(it item) bool { return in(it.index, from) }},
		{[2]int{24, 37}, [2]int{104, 85}, list(first), func(it item) bool { return it.index >= from }},
		{[2]int{25, 38}, [2]int{105, 86}, some, func(it item) bool { return it.rank >= less && modelCompare(it.value, some[1]) < 0 }},
		{[2]int{25, 38}, [2]int{105, 86}, list(v), func(it item) bool { return it.rank >= less }},
		{[2]int{26, 39}, [2]int{106, 87}, list(first, count), func(it item) bool { return in(it.rank, from) }},
		{[2]int{27, 40}, [2]int{110, 89}, list(v, first, count), func(it item) bool { return in(it.rank, less+first) }},
		{[2]int{}, [2]int{103, 84}, list(k, k+count), func(it item) bool { return in(it.key.(int), k) }},
		{[2]int{}, [2]int{107, 81}, list(list(k+3, k)), func(it item) bool { return it.key == k || it.key == k+3 }},
		{[2]int{}, [2]int{109, 88}, list(k, first, count), func(it item) bool { return in(it.index, (k+1)/2+first) }},
	}
}

func collectionOf(items []item, isMap bool) any {
	var l []any
	var m pairs
	for _, it := range items {
		l, m = append(l, it.value), append(m, it.key, it.value)
	}
	if isMap {
		return m
	}
	return l
}

// Which elements are picked, for values of all kinds. Their order is the matter of the recordings.
func TestPickingAgainstModel(t *testing.T) {
	d := newDice(4)
	for range 200 {
		items, isMap, invert := d.items(), d.IntN(2) == 0, oneOf(d, 0, returnInverted)
		before := collectionOf(items, isMap)
		for _, s := range d.selectors(items) {
			numbers, what := s.ofList, oneOf(d, returnIndex, returnReverseIndex, returnRank, returnReverseRank, returnValue)
			if isMap {
				numbers = s.ofMap
			}
			if numbers[0] == 0 {
				continue
			}
			if numbers[0] == 107 { // which has no ranks
				what = returnKey
			}
			var want []any
			var left []item
			for _, it := range items {
				if last := len(items) - 1; s.takes(it) == (invert == 0) {
					want = append(want, list(nil, it.index, last-it.index, it.rank, last-it.rank, nil, it.key, it.value)[what])
				} else {
					left = append(left, it)
				}
			}
			request := append(list(numbers[0], what|invert), s.args...)
			_, got := do(t, alone(before), OpCDTRead, request...)
			if numbers[0] != 108 || len(items) > 1 { // see byValues
				requireValue(t, rising(want), sorted(got), before, request)
			}
			request[0], request[1] = numbers[1], returnCount|invert
			after, got := do(t, alone(before), OpCDTModify, request...)
			requireValue(t, len(want), got, before, request)
			requireValue(t, collectionOf(left, isMap), after, before, request)
		}
	}
}

// Short lists are ranked by a heap from the nearer end, long ones by sorting.
func TestRanksOnBothSidesOfTheHeapLimit(t *testing.T) {
	for _, n := range []int{maxHeap, maxHeap + 1} {
		var vs []any
		for _, v := range newDice(5).Perm(n) {
			vs = append(vs, v)
		}
		requireExamples(t, OpCDTRead, []example{
			{vs, list(26, returnValue, 5, 3), list(7, 6, 5)},
			{vs, list(26, returnValue, -4, 3), list(n-4, n-3, n-2)},
			{vs, list(21, returnValue, n), NotApplicable},
		})
	}
}

func TestExtremePlacesDoNotOverflow(t *testing.T) {
	const least, most = math.MinInt64, math.MaxInt64
	l := list(1, 2, 3)
	requireExamples(t, OpCDTRead, []example{
		{l, list(17, least), NotApplicable},
		{l, list(17, most), NotApplicable},
		{l, list(24, returnValue, 1, most), list(2, 3)},
		{l, list(24, returnValue, most, most), list()},
		{l, list(24, returnValue, least, 5), list()},
		{l, list(27, returnValue, 3, most, most), list()},
	})
	requireExamples(t, OpCDTModify, []example{
		{l, list(3, least, 0), NotApplicable},
		{l, list(3, most, 0), TooBig},
		{l, list(12, most), TooBig},
		{l, list(inPath, list(stepList|makeFilled, most), list(1, 0)), TooBig},
	})
}
