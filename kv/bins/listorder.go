package bins

import "slices"

func (c *collection) unorderedList() bool { return c.kind == kindList && c.flags&ordered == 0 }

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
