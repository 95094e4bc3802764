package regex

import (
	"slices"
	"sort"
	"sync"
	"unicode"

	"github.com/arionkv/arion/kv/unicode15"
)

// To ignore case, package syntax looks up every code point of a range. Four bytes of a pattern can name two thousand of
// them, which a request's budget does not count. Classes with wide ranges therefore reach it with their other cases.

// wideRange is the number of code points from which a range is wide.
const wideRange = 32

type casePair struct{ letter, other rune }

// casePairs returns each letter with each of its other cases, in order. Like package syntax, it follows the compiler.
var casePairs = sync.OnceValue(func() (pairs []casePair) {
	for r := range rune(firstCaseless) {
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			pairs = append(pairs, casePair{r, other})
		}
	}
	return pairs
})

func withOtherCases(set unicode15.Set) unicode15.Set {
	pairs := casePairs()
	var others []rune
	for bounds := range slices.Chunk(set, 2) {
		first, end := bounds[0], bounds[1]
		i := sort.Search(len(pairs), func(i int) bool { return pairs[i].letter >= first })
		for ; i < len(pairs) && pairs[i].letter < end; i++ {
			if other := pairs[i].other; other < first || other >= end {
				others = append(others, other)
			}
		}
	}
	slices.Sort(others)
	var added unicode15.Set
	for _, r := range slices.Compact(others) {
		added = appendRange(added, r, r)
	}
	return set.Union(added)
}

// folded returns what parses to the same node as a class that ignores case, or "" if the class is to stay as it is.
//
// The parser merges alternative classes into the first one. That has only a few members here, and gives the node the
// flag FoldCase, on which the size of the program can depend.
func (w *rewriter) folded(asciiClasses string, ranges unicode15.Set) string {
	const few = 3 // a class of two could become a literal
	for bounds := range slices.Chunk(ranges, 2) {
		if bounds[1]-bounds[0] < wideRange {
			continue
		}
		all := withOtherCases(ranges).Union(w.evaluate(asciiClasses))
		if len(all.Union(single('\n')).Complement()) == 0 { // merging would turn it into a dot
			break
		}
		return "(?:[" + spell(unicode15.Set{bounds[0], bounds[0] + few}) + "]|(?-i)[" + spell(all) + "])"
	}
	return ""
}
