package bins

import "slices"

// collection is a list or a map taken apart. Its elements alias the value that it was
// made of, and are never written to.
//
// The elements of a map are always in the order of its keys, as they are when stored,
// so that an element's index is its place for both. Only an ordered list is in the order
// of its values.
//
// Unless it is part of a series, each operation opens the collection, changes these slices and packs it
// again, which takes time in proportion to its size; scope.open charges for that.
type collection struct {
	kind   kind     // kindList or kindMap
	flags  byte     // the order that it wants to have
	keys   [][]byte // of a map, else nil
	values [][]byte
	ranks  []int // see ranked
	absent bool  // there is no such list or map, see create
	// declined is set if write flags have kept an operation from adding its elements, without an error.
	declined bool
	// left is charged for sorting and filling. It is nil, which is unlimited, for collections that
	// are not from scope.open.
	left *budget
	// maxBytes is the size of the largest record. Only scope.open sets it.
	maxBytes int
	// elementBytes is the total size of the keys and values. Only open and put maintain it.
	elementBytes int
}

// open splits a validated list or map into its top-level elements. It charges no budget; see
// scope.open for the variant that does.
func open(b []byte) *collection {
	h := next(b)
	c := &collection{kind: h.kind, flags: h.flags}
	if h.kind == kindMap {
		h.count /= 2
		c.keys = make([][]byte, h.count)
	}
	c.values = make([][]byte, h.count)
	b = b[h.size:]
	c.elementBytes = len(b)
	for i := range c.values {
		if c.keys != nil {
			c.keys[i], b = cut(b)
		}
		c.values[i], b = cut(b)
	}
	c.elementBytes -= len(b)
	return c
}

// pack puts the collection together again.
func (c *collection) pack() []byte {
	size := maxHead
	for i := range c.values {
		size += len(c.values[i])
	}
	for i := range c.keys {
		size += len(c.keys[i])
	}
	dst := appendHead(make([]byte, 0, size), c.kind, len(c.values), c.flags)
	for i := range c.values {
		if c.keys != nil {
			dst = append(dst, c.keys[i]...)
		}
		dst = append(dst, c.values[i]...)
	}
	return dst
}

// value returns the collection as a value.
func (c *collection) value() value {
	if c.kind == kindMap {
		return value{ParticleMap, c.pack()}
	}
	return value{ParticleList, c.pack()}
}

// element returns what an expression may know of an element.
func (c *collection) element(i int) element {
	e := element{value: c.values[i], index: i}
	if c.kind == kindMap {
		e.key = c.keys[i]
	}
	return e
}

// only returns a new collection of the same kind with the elements at the given indexes. It skips
// those set to a nil slice, which is how a selection marks a removal.
func (c *collection) only(at []int) *collection {
	few := &collection{kind: c.kind, flags: c.flags}
	for _, i := range at {
		if c.values[i] == nil {
			continue
		}
		if few.values = append(few.values, c.values[i]); c.kind == kindMap {
			few.keys = append(few.keys, c.keys[i])
		}
	}
	few.sort()
	return few
}

// ranked returns the indexes of the elements in the order of their values. Of equal
// ones in a map the first comes first, in a list the last, as mostly in the original.
//
// The result is cached in c.ranks and must not be modified.
func (c *collection) ranked() []int {
	if c.ranks != nil {
		return c.ranks
	}
	if c.kind == kindList && c.flags&ordered != 0 {
		c.ranks = places(c, 0, len(c.values))
	} else {
		c.ranks = c.order(c.values, c.kind == kindList)
	}
	return c.ranks
}

// order calls inOrder and charges the sort to the request's budget.
func (c *collection) order(values [][]byte, turned bool) []int {
	c.left.spend(perElement * len(values))
	return inOrder(values, turned)
}

// below counts the elements whose value is less than v.
func (c *collection) below(v []byte) int {
	n := 0
	for i := range c.values {
		if compare(c.values[i], v) < 0 {
			n++
		}
	}
	return n
}

// findKey returns the index of a map's key, or that where it would be.
func (c *collection) findKey(key []byte) (int, bool) {
	return slices.BinarySearchFunc(c.keys, key, compare)
}

// put gives a map's key a value, which may be a new one.
func (c *collection) put(key, v []byte) {
	i, found := c.findKey(key)
	if !found {
		c.keys = slices.Insert(c.keys, i, key)
		c.values = slices.Insert(c.values, i, nil)
		c.elementBytes += len(key)
	}
	c.elementBytes += len(v) - len(c.values[i])
	c.values[i], c.ranks = v, nil
}

// remove takes out the elements at some indexes, which are in any order.
func (c *collection) remove(at []int) {
	gone := make([]bool, len(c.values))
	for _, i := range at {
		gone[i] = true
	}
	c.values, c.ranks = without(c.values, gone), nil
	if c.keys != nil {
		c.keys = without(c.keys, gone)
	}
}

// without filters all in place, which is safe because each collection owns its outer slices.
func without(all [][]byte, gone []bool) [][]byte {
	kept := all[:0]
	for i := range all {
		if !gone[i] {
			kept = append(kept, all[i])
		}
	}
	return kept
}

// sort brings the elements in the order that a collection of its kind is stored in.
func (c *collection) sort() {
	if c.kind == kindMap {
		c.sortBy(c.keys)
	} else if c.flags&ordered != 0 {
		c.sortBy(c.values)
	}
}

// sortBy sorts the elements stably by by, which is c.keys or c.values. Elements that are in order
// already cost no budget.
func (c *collection) sortBy(by [][]byte) {
	if slices.IsSortedFunc(by, compare) {
		return
	}
	from := c.order(by, false)
	c.values, c.ranks = rearranged(c.values, from), nil
	if c.kind == kindMap {
		c.keys = rearranged(c.keys, from)
	}
}

func rearranged(all [][]byte, from []int) [][]byte {
	to := make([][]byte, len(from))
	for i := range to {
		to[i] = all[from[i]]
	}
	return to
}
