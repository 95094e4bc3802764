// Package keyindex finds the latest write to a key in a list of writes.
package keyindex

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"slices"
)

// Index finds the last element with a given key in an append-only list. It is a hash table with linear
// probing that does not store the keys, and is several times faster to build than a map. The random seed
// cannot make replicas diverge, because keys are always compared in full.
type Index struct {
	cells   []indexCell // the length is a power of two; at most half of the cells are used
	entered int         // number of list elements indexed so far
}

type indexCell struct {
	hash  uint32
	place int32 // position in the list plus one; 0 marks an unused cell
}

// None is the position returned for a key that is not in the list.
const None = -1

var indexSeed = maphash.MakeSeed()

// Last returns the position of the last element with the given key in a list of n elements, or None. keyAt
// returns the key of an element, or false if the element has no key.
func (x *Index) Last(key []byte, n int, keyAt func(int) ([]byte, bool)) int {
	if 2*n >= len(x.cells) {
		x.grow(n)
	}
	for ; x.entered < n; x.entered++ {
		if k, ok := keyAt(x.entered); ok {
			x.cellOf(k, keyAt).place = int32(x.entered + 1)
		}
	}
	return int(x.cellOf(key, keyAt).place) - 1
}

// cellOf returns the cell for key. If key is absent, it returns the unused cell in which to insert it.
func (x *Index) cellOf(key []byte, keyAt func(int) ([]byte, bool)) *indexCell {
	hash := uint32(maphash.Bytes(indexSeed, key))
	for i := hash; ; i++ {
		c := x.cell(i)
		if c.place == 0 {
			c.hash = hash
			return c
		}
		if c.hash == hash {
			if k, _ := keyAt(int(c.place) - 1); bytes.Equal(k, key) {
				return c
			}
		}
	}
}

func (x *Index) cell(i uint32) *indexCell { return &x.cells[i&uint32(len(x.cells)-1)] }

func (x *Index) grow(n int) {
	old := x.cells
	x.cells = make([]indexCell, 2<<bits.Len(uint(n)))
	for _, c := range old {
		if c.place == 0 {
			continue
		}
		i := c.hash
		for x.cell(i).place != 0 {
			i++
		}
		*x.cell(i) = c
	}
}

// Reset clears the index but retains its memory. Call it after emptying the list.
func (x *Index) Reset() {
	if x.entered > 0 {
		clear(x.cells)
		x.entered = 0
	}
}

// Append is like append, but always doubles the capacity. The built-in grows long slices more slowly, and so
// copies each element about five times.
func Append[T any](list []T, v T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, len(list)+1)
	}
	return append(list, v)
}
