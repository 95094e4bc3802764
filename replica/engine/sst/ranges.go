package sst

import (
	"math"
	"slices"
	"sort"
	"strings"
)

// ranges lists the key ranges covered by a table's range deletions.
type ranges []keyRange

type keyRange struct {
	from, to string // to is exclusive
	newest   uint64 // the highest key suffix (sequence number and kind) among its deletions
}

// add adds an entry from the range deletion block. Call join after the last entry.
func (r *ranges) add(key, value []byte) {
	k := keyRange{to: string(value), newest: math.MaxUint64}
	if len(key) >= suffixLen {
		k.from, k.newest = string(userKey(key)), suffixOf(key)
	}
	*r = append(*r, k)
}

// join sorts the ranges, and merges those that overlap or touch.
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

// mayHide reports whether a range deletion may cover the version of key that has the given suffix. A sequence
// number in a file is never higher than the true one, but may have been reset to 0.
func (r *ranges) mayHide(key []byte, suffix uint64) bool {
	after := sort.Search(len(*r), func(i int) bool { return (*r)[i].from > string(key) })
	return after > 0 && string(key) < (*r)[after-1].to && suffix <= (*r)[after-1].newest
}

// within returns the ranges that overlap [lower, upper).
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
