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

// A disguise is a reversible substitution of code points in a pattern. It prevents the regexp parser from
// applying case folding rules that were added after Unicode 15.0. The affected letters (see newlyCased) are
// swapped with a block of code points that have no case. Swapping them again after parsing restores the original
// letters.
//
// The block is chosen so that the pattern mentions none of its code points. Each character class therefore
// contains either the whole block or none of it.
type disguise struct {
	letters []rune
	block   rune // the first code point of the block
}

// firstUnassigned is the start of ten unassigned Unicode planes. Every named character class contains either all
// of these planes or no part of them.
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

// setOfRanges converts a character class to a Set. The class has the representation that package regexp/syntax
// uses: a sorted list of pairs, each holding the first and last code point of a range.
func setOfRanges(ranges []rune) (set unicode15.Set) {
	for bounds := range slices.Chunk(ranges, 2) {
		set = appendRange(set, bounds[0], bounds[1])
	}
	return set
}
