package sst

import (
	"slices"
	"sort"
	"strings"
)

// ranges are the keys that the range deletions of a table cover.
type ranges []keyRange

type keyRange struct{ from, to string } // to is exclusive

// add takes an entry of the block of range deletions. join must follow the last.
func (r *ranges) add(key, value []byte) {
	*r = append(*r, keyRange{string(key[:max(0, len(key)-suffixLen)]), string(value)})
}

// join sorts the ranges, and unites those that touch.
func (r *ranges) join() {
	slices.SortFunc(*r, func(a, b keyRange) int { return strings.Compare(a.from, b.from) })
	var joined ranges
	for _, next := range *r {
		if last := len(joined) - 1; last >= 0 && next.from <= joined[last].to {
			joined[last].to = max(joined[last].to, next.to)
		} else {
			joined = append(joined, next)
		}
	}
	*r = joined
}

func (r *ranges) cover(key []byte) bool {
	after := sort.Search(len(*r), func(i int) bool { return (*r)[i].from > string(key) })
	return after > 0 && string(key) < (*r)[after-1].to
}

func (r *ranges) bytes() (n int) {
	const headers = 32
	for _, k := range *r {
		n += headers + len(k.from) + len(k.to)
	}
	return n
}
