package regex

import (
	"slices"
	"sort"
	"sync"
	"unicode"

	"github.com/arionkv/arion/kv/unicode15"
)

// For a case-insensitive class, package syntax looks up every code point in each range. Four bytes of a
// pattern can cover two thousand code points, and a request's budget does not count that work. Classes with
// wide ranges are therefore case-folded here, before they are passed to package syntax.

// wideRange is the size, in code points, from which a character range is case-folded in advance by
// rewriter.folded, instead of by the regexp parser.
const wideRange = 32

type casePair struct{ letter, other rune }

// casePairs returns a sorted list that pairs each letter with each of its case variants. Like package syntax,
// it uses the Unicode tables of the Go version that built the program.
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

// folded returns a replacement for a case-insensitive character class, with all case variants already listed.
// The replacement parses to the same syntax node as the original class. The result is "" if the class should be
// left unchanged.
//
// The replacement is an alternation of two classes, which the parser merges into one node. The first class has
// only a few members. Its purpose is to give the merged node the FoldCase flag, which can affect the size of the
// compiled program.
func (w *rewriter) folded(asciiClasses string, ranges unicode15.Set) string {
	const few = 3 // a class with two members could become a literal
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
