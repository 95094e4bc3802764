package unicode15

import (
	"slices"
	"unicode/utf8"
)

// Set is a set of code points, stored as an inversion list: the ascending code points at which membership
// changes. For example, Set{'a', 'd', 'x', 'y'} contains a, b, c and x. No method modifies its receiver.
type Set []rune

// Has reports whether r is in the set.
func (s Set) Has(r rune) bool {
	changes, _ := slices.BinarySearch(s, r+1)
	return changes%2 == 1
}

// Union returns the code points that are in either set.
func (s Set) Union(other Set) Set { return s.combine(other, func(a, b bool) bool { return a || b }) }

// Xor returns the code points that are in exactly one of the sets.
func (s Set) Xor(other Set) Set { return s.combine(other, func(a, b bool) bool { return a != b }) }

// Complement returns the code points that are not in the set.
func (s Set) Complement() Set { return s.Xor(Set{0, utf8.MaxRune + 1}) }

func (s Set) combine(other Set, keep func(inFirst, inOther bool) bool) (result Set) {
	for i, j := 0, 0; i < len(s) || j < len(other); {
		next := min(s.changeAt(i), other.changeAt(j))
		if s.changeAt(i) == next {
			i++
		}
		if other.changeAt(j) == next {
			j++
		}
		if keep(i%2 == 1, j%2 == 1) != (len(result)%2 == 1) {
			result = append(result, next)
		}
	}
	return result
}

// changeAt returns s[i], or a value greater than any element if i is past the end.
func (s Set) changeAt(i int) rune {
	if i == len(s) {
		return utf8.MaxRune + 2
	}
	return s[i]
}
