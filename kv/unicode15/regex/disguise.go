package regex

import (
	"regexp/syntax"
	"slices"
	"sync"
	"unicode"

	"github.com/arionkv/arion/kv/unicode15"
)

// firstCaseless is the first code point of the ideograph and private-use planes, which contain no cased
// letters.
const firstCaseless = 0x20000

// newlyCased returns the code points that have a case variant in this Go version's Unicode tables, but have
// none in Unicode 15.0.
var newlyCased = sync.OnceValue(func() (letters []rune) {
	for r := range rune(firstCaseless) {
		if unicode.SimpleFold(r) != r && !unicode15.HasOtherCase(r) {
			letters = append(letters, r)
		}
	}
	return letters
})

// A disguise is a reversible substitution that hides the letters of newlyCased from the regexp parser, by
// swapping them with a block of caseless code points. The block is chosen so that the pattern mentions none of
// its code points, so each character class contains either the whole block or none of it. Case folding then
// adds no code point that Unicode 15.0 would not add. Swapping again restores the original letters.
type disguise struct {
	letters []rune
	block   rune // the first code point of the block
}

// firstUnassigned is the first code point of ten planes in which no named class starts or ends.
const firstUnassigned = 0x40000

func disguiseFor(source string) disguise {
	named := []rune(source)
	for _, escape := range bracedEscape.FindAllString(source, -1) {
		named = append(named, escapedRune(escape))
	}
	slices.Sort(named)
	d := disguise{letters: newlyCased(), block: firstUnassigned}
	for _, r := range named {
		if d.inBlock(r) {
			d.block = r + 1
		}
	}
	return d
}

func (d disguise) inBlock(r rune) bool { return d.block <= r && int(r-d.block) < len(d.letters) }

func (d disguise) exchange(r rune) rune {
	if d.inBlock(r) {
		return d.letters[r-d.block]
	}
	if i, ok := slices.BinarySearch(d.letters, r); ok {
		return d.block + rune(i)
	}
	return r
}

func (d disguise) exchangeSet(set unicode15.Set) unicode15.Set {
	var letters, standIns unicode15.Set
	for i, letter := range d.letters {
		if standIn := d.block + rune(i); set.Has(letter) != set.Has(standIn) {
			letters, standIns = appendRange(letters, letter, letter), appendRange(standIns, standIn, standIn)
		}
	}
	return set.Xor(letters).Xor(standIns)
}

// remove undoes the disguise in a parsed pattern.
func (d disguise) remove(tree *syntax.Regexp) {
	for _, sub := range tree.Sub {
		d.remove(sub)
	}
	switch {
	case tree.Op == syntax.OpCharClass:
		tree.Rune = d.exchangeSet(setOfRanges(tree.Rune))
		for i := 1; i < len(tree.Rune); i += 2 {
			tree.Rune[i]-- // ranges in package syntax are inclusive
		}
	case tree.Op == syntax.OpLiteral && slices.ContainsFunc(tree.Rune, d.inBlock):
		// Split the literal into single letters. They compile to the same program, and each can have its own
		// flags.
		var letters []*syntax.Regexp
		for _, r := range tree.Rune {
			letter := &syntax.Regexp{Op: syntax.OpLiteral, Flags: tree.Flags, Rune: []rune{d.exchange(r)}}
			if d.inBlock(r) {
				letter.Flags &^= syntax.FoldCase
			}
			letters = append(letters, letter)
		}
		*tree = syntax.Regexp{Op: syntax.OpConcat, Sub: letters}
	}
}

// appendRange adds the code points from first to last, which must be greater than all members of set.
func appendRange(set unicode15.Set, first, last rune) unicode15.Set {
	if len(set) > 0 && set[len(set)-1] == first {
		return append(set[:len(set)-1], last+1)
	}
	return append(set, first, last+1)
}

// setOfRanges converts the sorted ranges of a class from package syntax to a Set.
func setOfRanges(ranges []rune) (set unicode15.Set) {
	for bounds := range slices.Chunk(ranges, 2) {
		set = appendRange(set, bounds[0], bounds[1])
	}
	return set
}
