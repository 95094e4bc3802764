package bins

import "slices"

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
	selectNoFail = 0x10 // what is unknown is false

	stepChildren = 0x04  // all for which an expression is true
	stepKeys     = 0x2a  // those with keys in a list
	stepAnd      = 0x200 // no step, but an expression that must be true for where the last one goes
)

// branch is a step that can go to several children: those that it finds, and for which an
// expression is true, if there is one.
type branch struct {
	step
	when *compiled
}

// selection is the state of one selectInPath operation. found collects the keys and values at the
// end of the path, in the order visited.
type selection struct {
	s      *scope
	path   []branch
	flags  int64
	change *compiled // nil: nothing is changed
	found  [][]byte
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
		c, isOne := s.compile(a.any())
		x.change, valid = &c, valid && isOne
	}
	return x, valid && !a.bad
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
		when, valid := x.s.compile(to)
		b.when = &when
		return b, valid && (when.is == typeBool || when.is == typeUnknown)
	}
	return b, argument(to) && (b.kind == stepKeys || b.valid()) && b.kind&stepMake == 0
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
	at, code := x.children(c, &path[0])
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
	}
	return c.only(at).value(), OK
}

// children returns the indexes of the elements of c that a step selects. Unlike in a plain path, a
// missing element or a collection of the other kind is no error: the step just selects nothing.
func (x *selection) children(c *collection, b *branch) (at []int, code uint8) {
	switch {
	case b.kind == stepChildren:
		at = places(c, 0, len(c.values))
	case b.in() != c.kind:
		return nil, OK
	case !x.s.left.spend(perArgumentByte * len(b.to)):
		return nil, Parameter
	default:
		pick := byKeys
		if b.kind != stepKeys {
			pick = stepHows[b.kind&stepHow]
		}
		a := b.where()
		p, _ := pick(c, a) // what is not there is not picked, and no error
		if a.bad {
			return nil, Parameter
		}
		at = p.at
	}
	if b.when == nil {
		return at, OK
	}
	return x.accepted(c, at, b.when)
}

// accepted evaluates when for each of the elements at, and returns those for which it is true. An
// unknown result fails the operation unless selectNoFail is set.
func (x *selection) accepted(c *collection, at []int, when *compiled) (accepted []int, code uint8) {
	for _, i := range at {
		x.s.element = c.element(i)
		switch o := when.run(x.s); {
		case o.isTrue():
			accepted = append(accepted, i)
		case o.is != typeBool && x.flags&selectNoFail == 0:
			return nil, NotApplicable
		}
	}
	return accepted, OK
}

// child processes element i, which path[0] has selected, and returns its replacement or nil to drop
// it. A scalar in the middle of the path is a dead end: a read omits it from the result, and a
// modification keeps it unchanged.
func (x *selection) child(c *collection, i int, path []branch) ([]byte, uint8) {
	child := c.values[i]
	switch {
	case len(path) > 1:
		v, code := x.into(unpacked(child), path[1:])
		if code != OK || v.particle != ParticleNone {
			return v.packed(), code
		}
		if x.change == nil {
			return nil, OK
		}
		return child, OK
	case x.change != nil:
		return x.changed(c.element(i))
	}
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
