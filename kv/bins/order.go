package bins

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// compare returns a negative number, zero or a positive number as a is less than, equal to or
// greater than b. Values of different kinds are ordered by kind, so an integer never equals a
// float. Lists compare lexicographically, and maps by size first. A wildcard matches everything
// from its position on, so [1, *] equals both [1, 2] and [1, 2, 3].
//
// Both values must have been validated, which bounds the recursion. Bytes after them are ignored.
func compare(a, b []byte) int {
	c := comparison{a: a, b: b}
	return c.next()
}

// comparison walks two encoded values in step, without allocating.
type comparison struct {
	a, b     []byte // what is left
	wildcard bool   // was met: the rest is equal
}

func (c *comparison) next() int {
	a, b := next(c.a), next(c.b)
	c.a, c.b = c.a[a.size:], c.b[b.size:]
	switch {
	case a.kind == kindWildcard || b.kind == kindWildcard:
		c.wildcard = true
		return 0
	case a.kind != b.kind:
		return cmp.Compare(a.kind, b.kind)
	}
	switch a.kind {
	case kindInteger:
		return cmp.Compare(int64(a.number), int64(b.number))
	case kindFloat:
		return compareFloats(a.number, b.number)
	case kindText, kindBytes, kindGeo, kindHLL:
		return bytes.Compare(a.text, b.text)
	case kindList:
		if order := c.elements(min(a.count, b.count)); order != 0 || c.wildcard {
			return order
		}
		return cmp.Compare(a.count, b.count)
	case kindMap:
		if a.count != b.count {
			return cmp.Compare(a.count, b.count)
		}
		return c.elements(a.count)
	}
	return 0
}

func (c *comparison) elements(n int) int {
	for ; n > 0; n-- {
		if order := c.next(); order != 0 || c.wildcard {
			return order
		}
	}
	return 0
}

// compareFloats takes NaN, of whatever bits, for less than all numbers, and -0 for 0.
func compareFloats(a, b uint64) int {
	return cmp.Compare(math.Float64frombits(a), math.Float64frombits(b))
}

// sortKey is an order-preserving abbreviation of a value. Sorting decodes the values themselves
// only when their abbreviations are equal.
type sortKey struct {
	kind  kind
	first uint64 // in the order of the values: all of a number, the beginning of text
	index int
}

// inOrder returns the indexes of values, sorted by value. Ties are broken by index, descending if
// turned is set, so the result does not depend on the sorting algorithm.
func inOrder(values [][]byte, turned bool) []int {
	keys := make([]sortKey, len(values))
	for i, v := range values {
		keys[i] = newSortKey(v, i)
	}
	slices.SortFunc(keys, func(a, b sortKey) int {
		if order := cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.first, b.first)); order != 0 {
			return order
		}
		if a.kind >= kindText && a.kind != kindFloat {
			if order := compare(values[a.index], values[b.index]); order != 0 {
				return order
			}
		}
		if turned {
			return b.index - a.index
		}
		return a.index - b.index
	})
	indexes := make([]int, len(keys))
	for i := range keys {
		indexes[i] = keys[i].index
	}
	return indexes
}

// newSortKey abbreviates v to a number whose unsigned order agrees with compare. Integers have
// their sign bit flipped. Negative floats have all bits flipped and the others the sign bit set,
// which also makes -0 equal to 0. Strings use their first eight bytes, and lists always tie.
func newSortKey(v []byte, i int) sortKey {
	const sign = 1 << 63
	h := next(v)
	k := sortKey{kind: h.kind, index: i}
	switch h.kind {
	case kindInteger:
		k.first = h.number ^ sign
	case kindFloat:
		switch f := math.Float64frombits(h.number); { // NaN is the least
		case f < 0:
			k.first = ^math.Float64bits(f)
		case f >= 0:
			k.first = math.Float64bits(f) | sign
		}
	case kindText, kindBytes, kindGeo, kindHLL:
		var first [8]byte
		copy(first[:], h.text)
		k.first = binary.BigEndian.Uint64(first[:])
	case kindMap:
		k.first = uint64(h.count)
	}
	return k
}
