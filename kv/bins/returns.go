package bins

import "slices"

// Return types, with which a request chooses what it gets back about the selected elements.
// returnInverted is a flag that complements the selection, also for a removal.
const (
	returnNothing      = 0
	returnIndex        = 1
	returnReverseIndex = 2
	returnRank         = 3
	returnReverseRank  = 4
	returnCount        = 5
	returnKey          = 6
	returnValue        = 7
	returnEntries      = 8
	returnExists       = 13
	returnMap          = 16
	returnOrderedMap   = 17

	returnInverted = 0x10000 // of all elements that were not picked
)

// returned makes an operation's result of the elements picked.
func (c *collection) returned(p pick, what int64) (value, uint8) {
	switch what {
	case returnNothing:
		return value{}, OK
	case returnCount:
		return integer(int64(len(p.at))), OK
	case returnExists:
		return boolean(len(p.at) > 0), OK
	case returnValue:
		return c.list(p, c.values), OK
	case returnIndex, returnReverseIndex:
		return c.places(p, indexOrder, what == returnReverseIndex), OK
	case returnRank, returnReverseRank:
		if p.by == askedOrder {
			return value{}, NotApplicable
		}
		return c.places(p, rankOrder, what == returnReverseRank), OK
	}
	if c.kind != kindMap {
		return value{}, Parameter
	}
	switch what {
	case returnKey:
		return c.list(p, c.keys), OK
	case returnEntries:
		return c.entries(p, keepOrder), OK
	case returnMap:
		return c.entries(p, 0), OK
	case returnOrderedMap:
		return c.entries(p, ordered), OK
	}
	return value{}, Parameter
}

// list returns the selected items from of, which is c.keys or c.values. A selector for a single
// element gives that element itself; any other gives a list, even of one.
func (c *collection) list(p pick, of [][]byte) value {
	if p.one {
		if len(p.at) == 0 {
			return value{}
		}
		return unpacked(of[p.at[0]])
	}
	l := collection{kind: kindList, values: rearranged(of, p.at)}
	return l.value()
}

// entries returns a map of the entries picked.
func (c *collection) entries(p pick, flags byte) value {
	m := collection{kind: kindMap, flags: flags, keys: rearranged(c.keys, p.at), values: rearranged(c.values, p.at)}
	if flags == ordered {
		m.sort()
	}
	return value{ParticleMap, m.pack()}
}

// places returns indexes or ranks; -1 where one element was looked for and not found.
func (c *collection) places(p pick, in order, fromEnd bool) value {
	at := c.placesIn(p, in)
	if fromEnd {
		for i := range at {
			at[i] = len(c.values) - 1 - at[i]
		}
	}
	if p.one {
		if len(at) == 0 {
			return integer(-1)
		}
		return integer(int64(at[0]))
	}
	if c.follow(p, in) {
		slices.Sort(at)
	}
	dst := appendHead(nil, kindList, len(at), 0)
	for _, i := range at {
		dst = appendInteger(dst, int64(i))
	}
	return value{ParticleList, dst}
}

// follow reports whether the positions of p in the given order are to be returned ascending rather
// than in the order in which the elements were picked.
func (c *collection) follow(p pick, in order) bool {
	switch {
	case p.by == in, c.kind == kindList && c.flags&ordered != 0:
		return true
	case in == rankOrder && p.ranks == nil:
		return p.by == valueOrder || len(p.at) == len(c.values)
	}
	return false
}

// placesIn returns the indexes or ranks of the selected elements, in a new slice that the caller
// may modify.
func (c *collection) placesIn(p pick, in order) []int {
	// Equal elements of a list that were picked by index have the same rank, the lowest.
	same := p.by == indexOrder && c.kind == kindList && !p.distinctRanks
	switch {
	case in == indexOrder && p.asked != nil:
		return slices.Clone(p.asked)
	case in == rankOrder && p.ranks != nil:
		return slices.Clone(p.ranks)
	case in == indexOrder || len(p.at) == 0:
		return slices.Clone(p.at)
	case same && p.one:
		return []int{c.below(c.values[p.at[0]])} // spares the sorting
	}
	ranks, rankOf := make([]int, len(p.at)), c.rankOf(same)
	for to, i := range p.at {
		ranks[to] = rankOf[i]
	}
	return ranks
}

// rankOf returns the rank of each element by index. If same is set, equal elements share the lowest
// of their ranks.
func (c *collection) rankOf(same bool) []int {
	ranked, rankOf := c.ranked(), make([]int, len(c.values))
	for rank, i := range ranked {
		rankOf[i] = rank
		if same && rank > 0 && compare(c.values[ranked[rank-1]], c.values[i]) == 0 {
			rankOf[i] = rankOf[ranked[rank-1]]
		}
	}
	return rankOf
}
