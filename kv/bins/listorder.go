package bins

import "slices"

func (c *collection) unorderedList() bool { return c.kind == kindList && c.flags&ordered == 0 }

func (c *collection) orderedList() bool { return c.kind == kindList && c.flags&ordered != 0 }

// matchRun is the index range [from, to) of equal values in an ordered list.
type matchRun struct{ from, to int }

// returnsEachMatch reports whether a list operation with the given Aerospike return type lists the matches
// separately for each requested value. A value that is requested twice then has its matches listed twice. All
// other return types, including the inverted ones, ignore duplicates among the requested values.
func returnsEachMatch(returns int64) bool {
	return returns == returnValue || (returns >= returnIndex && returns <= returnReverseRank)
}

// inRequestOrder returns the values or positions of the list elements in the given index ranges. The same range
// may occur more than once. Positions within a range are always ascending. A short request can ask for a large
// element many times, so each item is charged to the work budget before it is copied.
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

// inOrderOfOriginal reorders the elements selected from an unordered list to match the order in which Aerospike
// returns them. Aerospike documents the order as undefined, but applications depend on it.
//
// Values that are selected by rank are returned in descending order, unless the list has more elements below the
// selected ranks than above them. A selection by rank is instead ordered by index in two cases: if it returns
// indexes, or if it is inverted and returns values.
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

// descendingRuns sorts numbers in place, and then reverses each run of consecutive integers.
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
