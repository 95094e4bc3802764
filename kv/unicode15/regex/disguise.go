package regex

import (
	"regexp/syntax"
	"slices"
	"sync"
	"unicode"

	"github.com/arionkv/arion/kv/unicode15"
)

// firstCaseless is the start of the planes for ideographs and private use, which have no letter case.
const firstCaseless = 0x20000

// newlyCased returns the code points that have another case for this compiler, and none in Unicode 15.0.
var newlyCased = sync.OnceValue(func() (letters []rune) {
	for r := range rune(firstCaseless) {
		if unicode.SimpleFold(r) != r && !unicode15.HasOtherCase(r) {
			letters = append(letters, r)
		}
	}
	return letters
})

// disguise exchanges the newly cased letters with a block of code points that have no case. The pattern names no code
// point of the block, so each of its classes has all of the block or nothing of it. Ignoring case then adds nothing
// that Unicode 15.0 would not add. A second exchange undoes the first.
type disguise struct {
	letters []rune
	block   rune // its first code point
}

// firstUnassigned is the start of ten planes in which no named class begins or ends.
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

// remove takes the disguise off a parsed pattern.
func (d disguise) remove(tree *syntax.Regexp) {
	for _, sub := range tree.Sub {
		d.remove(sub)
	}
	switch {
	case tree.Op == syntax.OpCharClass:
		tree.Rune = d.exchangeSet(setOfRanges(tree.Rune))
		for i := 1; i < len(tree.Rune); i += 2 {
			tree.Rune[i]-- // a range of package syntax includes its end
		}
	case tree.Op == syntax.OpLiteral && slices.ContainsFunc(tree.Rune, d.inBlock):
		// A sequence of single letters has the same program, and lets each letter have its own flags.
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

// appendRange adds the code points from first to last, which lie beyond all that the set has.
func appendRange(set unicode15.Set, first, last rune) unicode15.Set {
	if len(set) > 0 && set[len(set)-1] == first {
		return append(set[:len(set)-1], last+1)
	}
	return append(set, first, last+1)
}

// setOfRanges converts a class of package syntax, whose ranges are in order.
func setOfRanges(ranges []rune) (set unicode15.Set) {
	for bounds := range slices.Chunk(ranges, 2) {
		set = appendRange(set, bounds[0], bounds[1])
	}
	return set
}
