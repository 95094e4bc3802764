package bins

import (
	"cmp"
	"slices"
)

// A path can also lead to several values at once: [254, path, flags] returns these, and
// [254, path, flags, expression] gives each of them the value of an expression. Besides
// the steps of other paths there are some that go to many children.

const selectInPath = 254

const (
	selectTree   = 0 // lists and maps as they are, with nothing else inside
	selectValues = 1 // a list of the values
	selectKeys   = 2 // a list of their keys in maps; with selectValues both in turn
	selectWhat   = 3
	selectChange = 4
	selectCount  = 10 // the number of selected elements; like selectExists, it replaces the four low bits
	selectExists = 11 // whether there is one
	selectMode   = 0x0f
	selectNoFail = 0x10 // what is unknown is false

	stepChildren = 0x04  // all for which an expression is true
	stepKeys     = 0x2a  // those with keys in a list
	stepAnd      = 0x200 // no step, but an expression that must be true for where the last one goes
	stepInverted = 0x400 // with one of multiSteps: all other children
)

// multiStep is a kind of step that selects children as a get operation does.
type multiStep struct {
	pick picker
	// enumerates is set if the step's value is the picker's only argument, rather than the list of its arguments.
	enumerates bool
}

// multiSteps is indexed by kind. Before release.Aerospike82 only stepKeys was known.
var multiSteps = map[int64]multiStep{
	0x18: {pick: byIndexRange},
	0x19: {pick: byRankRange},
	0x1b: {pick: byValues, enumerates: true},
	0x1d: {pick: byValueInterval},
	0x1f: {pick: byRankFrom},

	0x28:     {pick: byIndexRange},
	0x29:     {pick: byRankRange},
	stepKeys: {pick: byKeys, enumerates: true},
	0x2b:     {pick: byValues, enumerates: true},
	0x2c:     {pick: byKeyInterval},
	0x2d:     {pick: byValueInterval},
	0x2e:     {pick: byIndexFrom},
	0x2f:     {pick: byRankFrom},
}

// branch is a step that can go to several children: those that it finds, and for which an
// expression is true, if there is one.
type branch struct {
	step
	when *compiled
}

// selection is the state of one selectInPath operation. found collects the keys and values at the
// end of the path, in the order visited.
type selection struct {
	s        *scope
	path     []branch
	flags    int64
	change   *compiled // nil: nothing is changed
	found    [][]byte
	count    int   // of the elements at the end of the path
	mistyped error // see compiled
}

// element is a child of a list or map while an expression is evaluated for it.
type element struct {
	key, value []byte // no key in a list
	index      int
}

// newSelection reads a request and compiles its expressions.
func newSelection(s *scope, request []byte) (x selection, valid bool) {
	a, _ := call(request)
	x.s = s
	valid = x.steps(a.collection(kindList, a.any()).values)
	if x.flags = a.integer(); x.flags&selectChange != 0 {
		c, isOne := x.compile(a.any())
		x.change, valid = c, valid && isOne
	}
	return x, valid && !a.bad
}

func (x *selection) compile(b []byte) (*compiled, bool) {
	c, valid := x.s.compile(b)
	x.mistyped = cmp.Or(x.mistyped, c.mistyped)
	return &c, valid
}

// is reports whether the selection has the mode selectCount or selectExists.
func (x *selection) is(mode int64) bool { return x.flags&selectMode == mode && !x.s.env.level12() }

// returnsKeys reports whether the selection returns the keys of maps, with or without their values.
func (x *selection) returnsKeys() bool {
	return x.change == nil && x.flags&selectKeys != 0 && !x.is(selectCount) && !x.is(selectExists)
}

// usesMetadata reports whether one of its expressions depends on more than the bins.
func (x *selection) usesMetadata() bool {
	return x.change != nil && x.change.metadata ||
		slices.ContainsFunc(x.path, func(b branch) bool { return b.when != nil && b.when.metadata })
}

// callSelect is the caller for selectInPath. The expressions of a selection may contain further
// selections, so it restores the enclosing one's current element when it returns.
func callSelect(s *scope, v value, b []byte, changes bool) (after, result value, code uint8) {
	x, valid := newSelection(s, b)
	if !valid || changes != (x.change != nil) {
		return v, value{}, Parameter
	}
	if v.particle == ParticleNone {
		return v, value{}, OK
	}
	outer := s.element
	defer func() { s.element = outer }()
	tree, code := x.into(v, x.path)
	switch {
	case code != OK:
		return v, value{}, code
	case changes:
		return tree, value{}, OK
	case x.is(selectCount):
		return v, integer(int64(x.count)), OK
	case x.is(selectExists):
		return v, boolean(x.count > 0), OK
	case x.flags&selectWhat == selectTree:
		return v, tree, OK
	}
	list := collection{kind: kindList, values: x.found}
	return v, list.value(), OK
}

// steps parses a path, given as a flat list of step kinds and their arguments. A stepAnd attaches
// its filter to the preceding step, which must not have one yet.
func (x *selection) steps(list [][]byte) (valid bool) {
	if len(list) == 0 || len(list)%2 != 0 || len(list)/2 > maxDepth {
		return false
	}
	for pair := range slices.Chunk(list, 2) {
		b, valid := x.branch(next(pair[0]), pair[1])
		switch last := len(x.path) - 1; {
		case !valid:
			return false
		case b.kind&stepAnd == 0:
			x.path = append(x.path, b)
		case last < 0 || x.path[last].when != nil:
			return false
		default:
			x.path[last].when = b.when
		}
	}
	return true
}

// branch parses one step. Steps that create missing collections are not allowed in a selection.
func (x *selection) branch(kind head, to []byte) (b branch, valid bool) {
	b.step = step{int64(kind.number), to}
	switch {
	case kind.kind != kindInteger:
		return b, false
	case b.kind&^stepAnd == stepChildren:
		b.when, valid = x.compile(to)
		return b, valid && b.when.isCondition()
	}
	_, multi := multiSteps[b.kind&^stepInverted]
	if x.s.env.level12() {
		multi = b.kind == stepKeys
	}
	return b, argument(to) && (multi || b.valid()) && b.kind&stepMake == 0
}

// into applies path to the collection v. A modifying selection returns all of v with the changes; a
// reading one returns v pruned to the selected elements. If v is not a collection, the result is
// ParticleNone.
func (x *selection) into(v value, path []branch) (value, uint8) {
	h := next(v.data)
	if v.particle != ParticleList && v.particle != ParticleMap {
		return value{}, OK
	}
	c, code := x.s.open(v, h.kind)
	if code != OK {
		return v, code
	}
	if len(path) == 1 && c.kind == kindList && x.returnsKeys() && !x.s.env.level13() {
		// A list has no keys, and its values alone would shift the pairs that follow.
		if x.flags&selectValues != 0 && x.flags&selectNoFail == 0 && (len(c.values) > 0 || c.flags != 0) {
			return v, BinType
		}
		return v, OK
	}
	at, code := x.children(c, &path[0])
	if code == OK && x.is(selectExists) {
		return value{}, x.untilFound(c, at, path)
	}
	if code == OK {
		at, code = x.accepted(c, at, &path[0])
	}
	if code != OK {
		return v, code
	}
	for _, i := range at {
		if c.values[i], code = x.child(c, i, path); code != OK {
			return v, code
		}
	}
	if x.change != nil {
		at = places(c, 0, len(c.values))
	} else if len(c.values) > 0 && !x.s.env.level13() {
		c.flags = 0 // a tree has no order flags
	}
	return c.only(at).value(), OK
}

// untilFound is the rest of into for selectExists. It evaluates nothing after the first match, so later elements
// cannot make the selection fail.
func (x *selection) untilFound(c *collection, at []int, path []branch) uint8 {
	for i := range at {
		accepted, code := x.accepted(c, at[i:i+1], &path[0])
		if len(accepted) > 0 {
			_, code = x.child(c, at[i], path)
		}
		if code != OK || x.count > 0 {
			return code
		}
	}
	return OK
}

// children returns the ascending indexes of the elements of c that a step selects, before its filter. Unlike in a
// plain path, a missing element or a collection of the other kind is no error: the step just selects nothing.
func (x *selection) children(c *collection, b *branch) (at []int, code uint8) {
	switch {
	case b.kind == stepChildren:
		return places(c, 0, len(c.values)), OK
	case b.in() != c.kind:
		return nil, OK
	case !x.s.left.spend(perArgumentByte * len(b.to)):
		return nil, Parameter
	}
	a := b.where()
	multi, isMulti := multiSteps[b.kind&^stepInverted]
	switch {
	case !isMulti && b.kind&stepHow == stepByValue && !x.s.env.level13():
		multi.pick = byEqualValue // unlike in a plain path, which takes only the first match
	case !isMulti:
		multi.pick = stepHows[b.kind&stepHow]
	case !multi.enumerates:
		*a = listed(b.to)
	}
	p, _ := multi.pick(c, a) // what is not there is not picked, and no error
	if a.bad || a.left > 0 {
		return nil, Parameter
	}
	if b.kind&stepInverted != 0 {
		p = c.inverted(p)
	}
	return slices.Sorted(slices.Values(p.at)), OK
}

// accepted evaluates the filter of a step for each of the elements at, and returns those for which it is true. An
// unknown result fails the operation, unless selectNoFail is set or the step selects one index or rank.
func (x *selection) accepted(c *collection, at []int, b *branch) (accepted []int, code uint8) {
	if b.when == nil {
		return at, OK
	}
	how := b.kind & stepHow
	mayFail := x.flags&selectNoFail != 0 || (how <= stepByRank && !x.s.env.level13())
	for _, i := range at {
		x.s.element = c.element(i)
		switch o := b.when.run(x.s); {
		case o.isTrue():
			accepted = append(accepted, i)
		case o.is == typeBool || mayFail:
		case x.s.env.level13():
			return nil, NotApplicable
		default:
			return nil, Parameter
		}
	}
	return accepted, OK
}

// child processes element i, which path[0] has selected, and returns its replacement or nil to drop
// it. A scalar in the middle of the path is a dead end: it is not selected, but stays in a
// tree and in a modified collection.
func (x *selection) child(c *collection, i int, path []branch) ([]byte, uint8) {
	child := c.values[i]
	switch {
	case len(path) > 1:
		v, code := x.into(unpacked(child), path[1:])
		if code != OK || v.particle != ParticleNone {
			return v.packed(), code
		}
		if x.change == nil && x.s.env.level13() {
			return nil, OK
		}
		return child, OK
	case x.change != nil:
		return x.changed(c.element(i))
	}
	x.count++
	if x.flags&selectKeys != 0 && c.kind == kindMap {
		x.found = append(x.found, c.keys[i])
	}
	if x.flags&selectValues != 0 {
		x.found = append(x.found, child)
	}
	return child, OK
}

// changed returns what the expression makes of an element; nil if it is to go.
func (x *selection) changed(e element) ([]byte, uint8) {
	x.s.element = e
	switch o := x.change.run(x.s); {
	case o.is == typeRemoved:
		return nil, OK
	case o.is != typeUnknown:
		v, code := x.s.storable(o)
		return v.packed(), code
	case x.flags&selectNoFail != 0:
		return e.value, OK
	}
	return nil, NotApplicable
}
