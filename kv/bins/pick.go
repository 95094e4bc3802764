package bins

import (
	"slices"
	"sort"
)

// An operation that gets or removes elements picks them first, by place, by value or,
// in maps, by key. Lists and maps have this in common.

// pick is a selection of elements. Besides which they are, it remembers how they were selected,
// because that decides the shape and order of the result (see returns.go).
type pick struct {
	at []int // their indexes, in the order in which they are returned
	// one is set where there can be no more than one element: it is returned by itself.
	one bool
	by  order
	// asked has the indexes of keys as they were asked for: in that order, and again if
	// asked for again.
	asked []int
	// ranks has the ranks to return, where they do not follow from at alone.
	ranks []int
	// runs is set for a list of values in an ordered list. It has the matches of each value, in the order of the request.
	runs []matchRun
	// distinctRanks gives equal elements of a list different ranks, even if they were selected by index.
	distinctRanks bool
}

// order is how elements were picked, which decides in what order places are returned.
type order uint8

const (
	indexOrder order = iota + 1
	rankOrder        // they are returned in that order
	valueOrder       // by value: their ranks follow each other
	askedOrder       // by keys that were asked for one by one
)

// picker reads a selector's arguments and selects elements of c. The caller must check a.bad
// afterwards. A single index or rank that is out of range gives NotApplicable, whereas a missing
// key or value just selects nothing, and ranges are clipped.
type picker func(c *collection, a *arguments) (pick, uint8)

func onlyOne(i int) pick { return pick{at: []int{i}, one: true, by: indexOrder} }

func byIndex(c *collection, a *arguments) (pick, uint8) { return byPosition(c, a, SubIndex) }

// byPosition resolves an index or a rank. subcode is reported if it is out of range.
func byPosition(c *collection, a *arguments, subcode uint8) (pick, uint8) {
	i := a.place()
	if i < 0 {
		i += len(c.values)
	}
	if i < 0 || i >= len(c.values) {
		return pick{}, a.cause.fail(NotApplicable, subcode)
	}
	return onlyOne(i), OK
}

func byRank(c *collection, a *arguments) (pick, uint8) {
	p, code := byPosition(c, a, SubRank)
	if code != OK {
		return pick{}, code
	}
	return pick{at: c.withRanks(p.at[0], 1), one: true, by: rankOrder, ranks: p.at}, OK
}

func byKey(c *collection, a *arguments) (pick, uint8) {
	if i, found := c.findKey(a.pattern()); found {
		return onlyOne(i), OK
	}
	return pick{one: true}, OK
}

func byFirstValue(c *collection, a *arguments) (pick, uint8) {
	v := a.pattern()
	for i := range c.values {
		if compare(c.values[i], v) == 0 {
			return onlyOne(i), OK
		}
	}
	return pick{one: true}, OK
}

func byEqualValue(c *collection, a *arguments) (pick, uint8) {
	v := a.pattern()
	return pick{at: where(c.values, func(other []byte) bool { return compare(other, v) == 0 }), by: valueOrder}, OK
}

func byValueInterval(c *collection, a *arguments) (pick, uint8) {
	return pick{at: where(c.values, interval(a)), by: valueOrder}, OK
}

func byKeyInterval(c *collection, a *arguments) (pick, uint8) {
	return pick{at: where(c.keys, interval(a)), by: indexOrder}, OK
}

// interval reads a half-open range of values and returns a test for it. The end may be omitted. Nil
// sorts before everything else, so it serves as an open start.
func interval(a *arguments) func([]byte) bool {
	from := a.pattern()
	if a.left == 0 {
		return func(v []byte) bool { return compare(v, from) >= 0 }
	}
	to := a.pattern()
	return func(v []byte) bool { return compare(v, from) >= 0 && compare(v, to) < 0 }
}

func where(all [][]byte, holds func([]byte) bool) (at []int) {
	for i := range all {
		if holds(all[i]) {
			at = append(at, i)
		}
	}
	return at
}

// byValues selects the elements that match any of a list of patterns. The matches of one pattern
// have consecutive ranks, so two binary searches find them. The ranges are combined in a difference
// array, which avoids marking overlapping ones repeatedly.
func byValues(c *collection, a *arguments) (pick, uint8) {
	ranked := c.ranked()
	begins := make([]int, len(ranked)+1) // how many patterns begin to fit at a rank, less those that end
	// A map returns ranks in the order in which values were asked for. As recorded, only one with a
	// single entry repeats them.
	var asked []int
	seen := map[[2]int]bool{}
	// An unordered list does so too, but a value that is repeated has the place of its last mention.
	patterns, asList := a.patterns(), c.unorderedList() && !a.level1
	if asList {
		slices.Reverse(patterns)
	}
	var runs []matchRun
	if c.orderedList() && !a.level12 {
		runs = make([]matchRun, 0, len(patterns))
	}
	for _, v := range patterns {
		from := sort.Search(len(ranked), func(i int) bool { return compare(c.values[ranked[i]], v) >= 0 })
		to := sort.Search(len(ranked), func(i int) bool { return compare(c.values[ranked[i]], v) > 0 })
		begins[from]++
		begins[to]--
		if runs != nil {
			runs = append(runs, matchRun{from, to})
		}
		if (c.kind == kindMap || asList) && !seen[[2]int{from, to}] && c.left.spend(perElement*(to-from)) {
			seen[[2]int{from, to}] = len(ranked) > 1 || asList
			if asked = append(asked, places(c, from, to-from)...); asList {
				slices.Reverse(asked[len(asked)-(to-from):])
			}
		}
	}
	if asList {
		slices.Reverse(asked)
	}
	taken, fitting := make([]bool, len(ranked)), 0
	for rank, i := range ranked {
		fitting += begins[rank]
		taken[i] = fitting > 0
	}
	return pick{at: marked(taken, true), by: valueOrder, ranks: asked, runs: runs}, OK
}

// byKeys selects each entry once, in key order, however often its key is listed. The order of the
// request is kept in pick.asked, because indexes are returned in it.
func byKeys(c *collection, a *arguments) (pick, uint8) {
	taken, asked := make([]bool, len(c.keys)), []int{}
	for _, key := range a.patterns() {
		if i, found := c.findKey(key); found {
			taken[i], asked = true, append(asked, i)
		}
	}
	return pick{at: marked(taken, true), by: askedOrder, asked: asked}, OK
}

// marked returns the indexes at which marks equals mark.
func marked(marks []bool, mark bool) (at []int) {
	for i := range marks {
		if marks[i] == mark {
			at = append(at, i)
		}
	}
	return at
}

func byIndexRange(c *collection, a *arguments) (pick, uint8) {
	first := a.place()
	if first < 0 {
		first += len(c.values)
	}
	return pick{at: places(c, first, a.count()), by: indexOrder}, OK
}

func byRankRange(c *collection, a *arguments) (pick, uint8) {
	p, code := byIndexRange(c, a)
	return c.asRanks(p), code
}

// byIndexFrom begins at the place of a key, or where it would be, plus a number.
func byIndexFrom(c *collection, a *arguments) (pick, uint8) {
	i, _ := c.findKey(a.pattern())
	return pick{at: places(c, i+a.place(), a.count()), by: indexOrder}, OK
}

// byRankFrom does the same with the rank of a value.
func byRankFrom(c *collection, a *arguments) (pick, uint8) {
	first := c.below(a.pattern()) + a.place()
	return c.asRanks(pick{at: places(c, first, a.count())}), OK
}

// places returns the positions in [first, first+count) that exist in c. A negative first uses up
// part of count.
func places(c *collection, first, count int) (at []int) {
	for i := max(first, 0); i < min(first+count, len(c.values)); i++ {
		at = append(at, i)
	}
	return at
}

// asRanks reinterprets the consecutive positions in p as ranks and picks the elements that have
// them.
func (c *collection) asRanks(p pick) pick {
	p.by = rankOrder
	if len(p.at) > 0 {
		p.ranks, p.at = p.at, c.withRanks(p.at[0], len(p.at))
	}
	return p
}

// inverted returns the complement of p. It is in the order of ranks if p was selected by rank, and
// in the order of indexes otherwise.
func (c *collection) inverted(p pick) pick {
	taken := make([]bool, len(c.values))
	for _, i := range p.at {
		taken[i] = true
	}
	if p.by != rankOrder {
		return pick{at: marked(taken, false), by: p.by}
	}
	others := pick{by: rankOrder}
	for rank := range c.values {
		if len(p.ranks) == 0 || rank < p.ranks[0] || rank > p.ranks[len(p.ranks)-1] {
			others.ranks = append(others.ranks, rank)
		}
	}
	for _, i := range c.ranked() {
		if !taken[i] {
			others.at = append(others.at, i)
		}
	}
	return others
}
