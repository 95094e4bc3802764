package sst

import (
	"math"
	"slices"
	"sort"
	"strings"
)

// ranges are the keys that the range deletions of a table cover.
type ranges []keyRange

type keyRange struct {
	from, to string // to is exclusive
	newest   uint64 // the highest suffix among its deletions
}

// add takes an entry of the block of range deletions. join must follow the last.
func (r *ranges) add(key, value []byte) {
	k := keyRange{to: string(value), newest: math.MaxUint64}
	if len(key) >= suffixLen {
		k.from, k.newest = string(userKey(key)), suffixOf(key)
	}
	*r = append(*r, k)
}

// join sorts the ranges, and unites those that touch.
func (r *ranges) join() {
	slices.SortFunc(*r, func(a, b keyRange) int { return strings.Compare(a.from, b.from) })
	var joined ranges
	for _, next := range *r {
		if last := len(joined) - 1; last >= 0 && next.from <= joined[last].to {
			joined[last].to = max(joined[last].to, next.to)
			joined[last].newest = max(joined[last].newest, next.newest)
		} else {
			joined = append(joined, next)
		}
	}
	*r = joined
}

// mayHide reports whether the version of a key with this suffix may be deleted. Sequence numbers in files are
// never too high, but may be 0.
func (r *ranges) mayHide(key []byte, suffix uint64) bool {
	after := sort.Search(len(*r), func(i int) bool { return (*r)[i].from > string(key) })
	return after > 0 && string(key) < (*r)[after-1].to && suffix <= (*r)[after-1].newest
}

// within returns those that overlap the keys from lower on and below upper.
func (r *ranges) within(lower, upper []byte) ranges {
	rest := (*r)[sort.Search(len(*r), func(i int) bool { return (*r)[i].to > string(lower) }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].from >= string(upper) })]
}

func (r *ranges) bytes() (n int) {
	const headers = 40
	for _, k := range *r {
		n += headers + len(k.from) + len(k.to)
	}
	return n
}
