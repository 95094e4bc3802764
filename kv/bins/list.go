package bins

import "slices"

// Write flags of list operations, as numbered by the protocol.
const (
	listUnique  = 1 // no element twice
	listBounded = 2 // no gap behind the end
	listNoFail  = 4 // do nothing instead of failing
	listPartial = 8 // with listNoFail: leave out only the elements that are not allowed
)

// listChanges maps opcodes to the operations that modify a list. Removals that take a return type
// are in gets instead.
var listChanges = map[byte]func(*collection, *arguments) (value, uint8){
	0: setOrder,
	1: func(c *collection, a *arguments) (value, uint8) { return c.addAll(a, [][]byte{a.stored()}) },
	2: func(c *collection, a *arguments) (value, uint8) { return c.addAll(a, a.of(kindList).values) },
	3: func(c *collection, a *arguments) (value, uint8) { return c.insert(a, a.place(), [][]byte{a.stored()}) },
	4: func(c *collection, a *arguments) (value, uint8) { return c.insert(a, a.place(), a.of(kindList).values) },
	7: get{pick: byIndex, returns: returnCount}.run(true),
	8: get{pick: byIndexRange, returns: returnCount}.run(true),
	9: setElement,
	// Trim: remove everything outside a range.
	10: get{pick: byIndexRange, returns: returnCount | returnInverted}.run(true),
	11: clearAll,
	12: incrementElement,
	13: sortList,
}

// addAll appends elements, or sorts them in if the list is ordered, and returns the new length. The
// order argument matters only if the list has to be created.
func (c *collection) addAll(a *arguments, add [][]byte) (value, uint8) {
	order, flags := a.integerOr(0), a.integerOr(0)
	if a.bad {
		return value{}, Parameter
	}
	c.create(order)
	add, code := c.admitted(a, add, flags)
	if code != OK {
		return value{}, code
	}
	c.values = append(c.values, add...)
	c.sort()
	return size(c, a)
}

// insert adds elements in front of an index and returns the new length. An index beyond the end
// pads the list with nil, but only if something is added in the end.
func (c *collection) insert(a *arguments, at int, add [][]byte) (value, uint8) {
	flags := a.integerOr(0)
	switch {
	case a.bad:
		return value{}, Parameter
	case c.flags&ordered != 0:
		return value{}, NotApplicable
	case len(add) == 0, c.skips(a, at, flags):
		c.create(0)
		c.declined = len(add) > 0
		return size(c, a)
	case !a.level13:
		c.create(0)
	}
	at, code := c.reach(a, at, flags)
	if code != OK {
		return value{}, code
	}
	if add, code = c.admitted(a, add, flags); code != OK {
		return value{}, code
	}
	if len(add) > 0 {
		c.fill(at)
		c.values = slices.Insert(c.values, at, add...)
	}
	return size(c, a)
}

// reach resolves the index of a write; a negative one counts from the end. Without listBounded it
// may lie beyond the end, and the caller pads the list with fill. Each element takes at least a
// byte, so an index above the size of a record is rejected before anything is allocated.
func (c *collection) reach(a *arguments, i int, flags int64) (int, uint8) {
	if i < 0 {
		i += len(c.values)
	}
	switch {
	case i < 0:
		return 0, a.cause.fail(NotApplicable, SubIndex)
	case i > len(c.values) && flags&listBounded != 0:
		return 0, a.cause.fail(NotApplicable, SubBoundedList)
	case i > c.maxBytes:
		return 0, TooBig
	}
	return i, OK
}

// skips reports whether a write beyond the end of a bounded list is to do nothing instead of failing.
func (c *collection) skips(a *arguments, i int, flags int64) bool {
	return i > len(c.values) && flags&listBounded != 0 && flags&listNoFail != 0 && !a.level0
}

// fill closes a gap between the end and an index with nil.
func (c *collection) fill(to int) {
	c.create(0)
	c.left.spend(perElement * max(0, to-len(c.values)))
	for len(c.values) < to {
		c.values = append(c.values, packedNil)
	}
}

var packedNil = []byte{0xc0}

// setElement overwrites the element at an index, padding with nil if that lies beyond the end. Like
// insert, it is refused on an ordered list, where values determine positions.
func setElement(c *collection, a *arguments) (value, uint8) {
	i, v, flags := a.place(), a.stored(), a.integerOr(0)
	switch {
	case a.bad:
		return value{}, Parameter
	case c.flags&ordered != 0:
		return value{}, NotApplicable
	}
	return value{}, c.overwrite(a, i, v, flags)
}

// overwrite gives the element at an index a value, as far as the flags allow. For listUnique the element
// that is replaced does not count.
func (c *collection) overwrite(a *arguments, i int, v []byte, flags int64) uint8 {
	if c.skips(a, i, flags) {
		c.create(0)
		c.declined = true
		return OK
	}
	i, code := c.reach(a, i, flags)
	if code != OK {
		return code
	}
	others := c
	if i < len(c.values) && flags&listUnique != 0 && !a.level0 {
		others = &collection{kind: kindList, left: c.left, values: slices.Concat(c.values[:i], c.values[i+1:])}
	}
	add, code := others.admitted(a, [][]byte{v}, flags)
	if len(add) > 0 {
		c.fill(i)
		c.values = slices.Replace(c.values, i, min(i+1, len(c.values)), v)
	}
	return code
}

// admitted applies listUnique to the elements to be added. A duplicate fails the operation with
// ElementExists. With listNoFail nothing is added instead, and with listPartial as well, only the
// duplicates are left out.
func (c *collection) admitted(a *arguments, add [][]byte, flags int64) ([][]byte, uint8) {
	if flags&listUnique == 0 || len(add) == 0 {
		return add, OK
	}
	fresh := c.fresh(add)
	switch {
	case len(fresh) == len(add):
		return add, OK
	case flags&listNoFail == 0 && len(add) > 1 && !a.level0:
		return c.refuseItems(add, fresh, flags)
	case flags&listNoFail == 0:
		return nil, ElementExists
	case flags&listPartial == 0:
		c.declined = true
		return nil, OK
	}
	return fresh, OK
}

// refuseItems is admitted for several elements of which not all are fresh, without listNoFail. The
// original has another code for elements that repeat each other, and lets listPartial excuse only those
// that the list has.
func (c *collection) refuseItems(add, fresh [][]byte, flags int64) ([][]byte, uint8) {
	old := collection{kind: kindList, left: c.left, values: slices.Clone(c.values)}
	old.sortBy(old.values)
	isOld := func(v []byte) bool { _, found := slices.BinarySearchFunc(old.values, v, compare); return found }
	repeats := func(all [][]byte) bool {
		return len(all) > 1 && len((&collection{left: c.left}).fresh(all)) < len(all)
	}
	considered := add // an ordered list looks for repeats first, another goes element by element
	switch first := slices.IndexFunc(add, isOld); {
	case c.flags&ordered != 0:
	case flags&listPartial != 0:
		considered = slices.DeleteFunc(slices.Clone(add), isOld)
	case first >= 0:
		considered = add[:first]
	}
	switch {
	case repeats(considered):
		return nil, NotApplicable
	case flags&listPartial == 0, len(fresh) == 0 && c.flags&ordered == 0:
		return nil, ElementExists
	}
	return fresh, OK
}

// fresh returns the values of add that are not yet in the list, without duplicates and in their
// original order. It sorts both together to avoid comparing every pair. add must not be empty.
func (c *collection) fresh(add [][]byte) (fresh [][]byte) {
	all := collection{kind: kindList, left: c.left, values: slices.Concat(c.values, add)}
	ranked := all.ranked()
	repeated := make([]bool, len(all.values))
	for rank, i := range ranked[:len(ranked)-1] { // of equal ones, the first is the last
		repeated[i] = compare(all.values[i], all.values[ranked[rank+1]]) == 0
	}
	for i := range add {
		if !repeated[len(c.values)+i] {
			fresh = append(fresh, add[i])
		}
	}
	return fresh
}

// incrementElement adds a number, 1 by default, to the element at an index and returns the sum. In
// an ordered list the element may move as a result.
func incrementElement(c *collection, a *arguments) (value, uint8) {
	i, by := a.place(), packedOne
	if a.left > 0 {
		by = a.amount()
	}
	order, flags := a.integerOr(0), a.integerOr(0)
	if a.bad {
		return value{}, Parameter
	}
	c.create(order)
	if a.level0 {
		return c.incrementAtLevel0(a, i, by, flags)
	}
	if i < 0 {
		i += len(c.values)
	}
	if i < 0 || i > len(c.values) && c.flags&ordered != 0 {
		return value{}, a.cause.fail(NotApplicable, SubIndex)
	}
	var old []byte
	if i < len(c.values) {
		old = c.values[i]
	}
	sum, code := plus(old, by, false)
	if code == OK && !a.level13 && c.orderedList() && old != nil && compare(sum, old) == 0 && c.below(old) == i {
		flags &^= listUnique // the first of several equal elements is not a duplicate
	}
	if code == OK {
		code = c.overwrite(a, i, sum, flags)
	}
	if code != OK {
		return value{}, code
	}
	c.sort()
	return unpacked(sum), OK // also if listNoFail has left it unwritten
}

// incrementAtLevel0 is incrementElement as it was when it knew no flag but listBounded.
func (c *collection) incrementAtLevel0(a *arguments, i int, by []byte, flags int64) (value, uint8) {
	i, code := c.reach(a, i, flags)
	if code != OK {
		return value{}, code
	}
	if c.fill(i); i == len(c.values) {
		c.values = append(c.values, nil)
	}
	sum, code := plus(c.values[i], by, false)
	if code != OK {
		return value{}, code
	}
	c.values[i] = sum
	c.sort()
	return unpacked(sum), OK
}

// sortList sorts a list once, without marking it as ordered. A list that is marked stays in ascending order.
func sortList(c *collection, a *arguments) (value, uint8) {
	const descending, dropDuplicates = 1, 2
	flags := a.integerOr(0)
	if a.bad {
		return value{}, Parameter
	}
	differs := func(v []byte) bool { return compare(v, c.values[0]) != 0 }
	switch {
	case len(c.values) == 0, c.orderedList() && a.level13:
		return value{}, OK
	case c.orderedList():
		flags &^= descending
	case flags == descending|dropDuplicates && (a.level13 || slices.ContainsFunc(c.values, differs)):
		return value{}, Parameter // as the original does
	}
	c.sortBy(c.values)
	if flags&dropDuplicates != 0 {
		c.values = slices.CompactFunc(c.values, func(a, b []byte) bool { return compare(a, b) == 0 })
	}
	if flags&descending != 0 {
		slices.Reverse(c.values)
	}
	return value{}, OK
}
