package bins

import "slices"

func (c *collection) unorderedList() bool { return c.kind == kindList && c.flags&ordered == 0 }

func (c *collection) orderedList() bool { return c.kind == kindList && c.flags&ordered != 0 }

// matchRun is the range of indexes [from, to) at which an ordered list has one value.
type matchRun struct{ from, to int }

// returnsEachMatch reports whether a return type gives an item for each match of each requested value. The others,
// and all inverted ones, treat the values as a set.
func returnsEachMatch(returns int64) bool {
	return returns == returnValue || (returns >= returnIndex && returns <= returnReverseRank)
}

// inRequestOrder returns the values or positions of runs, which may repeat. The positions within a run always ascend.
// A short request can repeat a large element many times, so each item is charged before it is copied.
func (c *collection) inRequestOrder(runs []matchRun, returns int64) (value, uint8) {
	list := collection{kind: kindList}
	for _, r := range runs {
		if returns == returnReverseIndex || returns == returnReverseRank {
			r = matchRun{len(c.values) - r.to, len(c.values) - r.from}
		}
		for i := r.from; i < r.to; i++ {
			item := c.values[i]
			if returns != returnValue {
				item = appendInteger(nil, int64(i))
			}
			if !c.left.spend(perElement + perCheckedByte*len(item)) {
				return value{}, Parameter
			}
			list.values = append(list.values, item)
		}
	}
	return list.value(), OK
}

// inOrderOfOriginal arranges several results from an unordered list. Aerospike documents their order as
// undefined, but programs have come to depend on it.
//
// Values that were picked by rank begin with the one that is furthest from the nearer end. Their indexes, and
// the values of an inverted selection, go by index.
func (c *collection) inOrderOfOriginal(p pick, returns int64, a *arguments) pick {
	if a.level1 || !c.unorderedList() || len(p.at) < 2 {
		return p
	}
	what := returns &^ returnInverted
	switch {
	case p.by == valueOrder && returns == returnReverseRank|returnInverted:
		p.ranks = descendingRuns(c.placesIn(p, rankOrder))
	case p.by != rankOrder:
	case returns == returnValue:
		if below, above := p.ranks[0], len(c.values)-p.ranks[0]-len(p.at); below <= above {
			p.at = slices.Clone(p.at)
			slices.Reverse(p.at)
		}
	case what == returnValue, what == returnIndex, what == returnReverseIndex:
		p.at = slices.Sorted(slices.Values(p.at))
	}
	return p
}

// descendingRuns sorts numbers in place, and then reverses each run of consecutive ones.
func descendingRuns(numbers []int) []int {
	slices.Sort(numbers)
	for from, to := 0, 1; to <= len(numbers); to++ {
		if to == len(numbers) || numbers[to] != numbers[to-1]+1 {
			slices.Reverse(numbers[from:to])
			from = to
		}
	}
	return numbers
}
