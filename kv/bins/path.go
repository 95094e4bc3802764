package bins

import "slices"

// Operations on values that have parts are MessagePack lists:
//
//	[number, argument, …]                on the bin's value
//	[255, path, [number, argument, …]]   on a value somewhere inside it
//
// A path is a list of steps, each of them two elements: a kind, and a value that says
// where to go. A 1 in front of the steps means that the operation is skipped if the path leads nowhere.

// request is such an operation.
type request struct {
	path     []step
	optional bool // a path that leads nowhere is no error
	badPath  bool // args.bad is set because of the path
	number   int64
	args     arguments
}

const inPath = 255

// parse decodes a request. It reports a malformed one by setting q.args.bad. Otherwise q.number is
// not negative, so callers need to check only its upper bound.
func (s *scope) parse(b []byte) (q request) {
	q.args, q.number = call(b)
	if q.number == inPath {
		steps, inner := q.args.patterns(), q.args.any()
		valid := !q.args.bad
		if q.args, q.number = call(inner); valid {
			steps, q.optional = s.cutOptional(steps)
			q.path, valid = path(steps, s.env.level12())
		}
		q.badPath = !valid
	}
	a := &q.args
	a.bad = a.bad || q.badPath || q.number < 0
	a.level0, a.level1 = s.env.Level0, s.env.Level0 || s.env.Level1
	a.level12, a.level13 = s.env.level12(), s.env.level13()
	a.maxBytes = s.env.maxBytes()
	a.cause = &s.cause
	return q
}

// cutOptional removes the leading 1 from the elements of a path, and reports whether there was one.
func (s *scope) cutOptional(list [][]byte) (steps [][]byte, optional bool) {
	if len(list)%2 == 0 || s.env.level12() {
		return list, false
	}
	if h := next(list[0]); h.kind != kindInteger || h.number != 1 {
		return list, false
	}
	return list[1:], true
}

// follow is within for the path of a request. If the path leads nowhere and is optional, v stays as it is.
func (s *scope) follow(v value, q *request, changes bool, end func(value) (value, uint8)) (value, uint8) {
	reached := false
	after, code := s.within(v, q.path, changes, func(v value) (value, uint8) {
		reached = true
		return end(v)
	})
	if q.optional && !reached && code == NotApplicable {
		return v, OK
	}
	return after, code
}

// callAtPath is what the callers for bits, sketches and text share. It runs do on the value at the
// end of a request's path. do returns that value as it is afterwards, and its result.
func (s *scope) callAtPath(v value, q request, changes bool, do atPath) (after, result value, code uint8) {
	if q.args.bad {
		return v, value{}, Parameter
	}
	after, code = s.follow(v, &q, changes, func(v value) (after value, code uint8) {
		after, result, code = do(v, q)
		return after, code
	})
	return after, result, code
}

type atPath func(v value, q request) (after, result value, code uint8)

// call reads [number, argument, …].
func call(b []byte) (arguments, int64) {
	a := listed(b)
	number := a.integer()
	return a, number
}

// step is one step down a path.
type step struct {
	kind int64
	to   []byte
}

// A step's kind is a bit field. Bits 0 to 3 choose the selector (see stepHows), bits 4 and 5 say
// whether it applies to a list or a map, and bits 6 and 7 whether and how to create what is
// missing.
const (
	stepHow     = 0x0f
	stepList    = 0x10
	stepMap     = 0x20
	stepMake    = 0xc0  // 0: nothing is made
	makePlain   = 0x40  // an unordered list without gaps; an unordered map
	makeFilled  = 0x80  // a list that may have gaps, filled with nil; a map by key
	makeOrdered = 0xc0  // a list in order; a map by key and value
	stepPersist = 0x100 // asks for an index structure that this implementation does not have

	stepByIndex = 0
	stepByRank  = 1
	stepByKey   = 2
	stepByValue = 3
)

// stepHows have the pickers by stepHow.
var stepHows = [...]picker{stepByIndex: byIndex, stepByRank: byRank, stepByKey: byKey, stepByValue: byFirstValue}

// path reads the steps. There are at most as many as values can lie in each other.
func path(list [][]byte, level12 bool) ([]step, bool) {
	if len(list)%2 != 0 || len(list)/2 > maxDepth {
		return nil, false
	}
	steps := make([]step, 0, len(list)/2)
	for ; len(list) > 0; list = list[2:] {
		h := next(list[0])
		s := step{int64(h.number), list[1]}
		if !level12 {
			s.kind &^= stepPersist
		}
		if h.kind != kindInteger || !s.valid() {
			return nil, false
		}
		steps = append(steps, s)
	}
	return steps, true
}

func (s *step) valid() bool {
	how, in := s.kind&stepHow, s.kind&^(stepHow|stepMake)
	return how < int64(len(stepHows)) && (in == stepMap || in == stepList && how != stepByKey)
}

// in is the kind of what the step looks into.
func (s *step) in() kind {
	if s.kind&stepMap != 0 {
		return kindMap
	}
	return kindList
}

// order returns the flags for the collection that the step looks into, should that have to be
// created. The order of the element that it leads to comes from the next step, or from the
// operation.
func (s *step) order() int64 {
	switch making := s.kind & stepMake; {
	case making == makeOrdered && s.in() == kindMap:
		return ordered | byValue
	case making == makeOrdered, making == makeFilled && s.in() == kindMap:
		return ordered
	}
	return 0
}

// where returns the argument that says where to go.
func (s *step) where() *arguments { return &arguments{rest: s.to, left: 1} }

// find returns the index of the element that the step selects. If it is missing but may be created,
// found is false, code is OK, and i is where it belongs. Only a map key or a position in a list can
// be created.
func (s *step) find(c *collection, level13 bool) (i int, found bool, code uint8) {
	a := s.where()
	p, _ := stepHows[s.kind&stepHow](c, a) // out of range picks nothing
	switch {
	case a.bad:
		return 0, false, Parameter
	case len(p.at) > 0:
		return p.at[0], true, OK
	case s.kind&stepMake == 0:
		return 0, false, NotApplicable
	case s.kind&stepHow == stepByKey:
		i, _ = c.findKey(s.to)
		return i, false, OK
	case s.in() == kindList && s.kind&stepHow == stepByIndex:
		i = s.where().place()
		pads := s.kind&stepMake == makeFilled && (level13 || !c.orderedList())
		if i == len(c.values) || (i > len(c.values) && pads) {
			return i, false, OK
		}
	}
	if !level13 && s.appends(c) {
		return len(c.values), false, OK
	}
	return 0, false, NotApplicable
}

// appends reports whether a creating step adds an element to the end of a list, although it asks for another
// position that does not exist. An ordered list then moves the element to its place.
func (s *step) appends(c *collection) bool {
	how, i := s.kind&stepHow, s.where().place()
	switch {
	case c.orderedList():
		return how == stepByIndex || how == stepByRank
	case c.kind != kindList || how != stepByIndex:
		return false
	}
	return i == -1 || (i > 0 && c.absent && s.kind&stepMake == makeOrdered)
}

// subcode returns the subcode for a step that finds no element.
func (s *step) subcode() uint8 {
	switch s.kind & stepHow {
	case stepByIndex:
		return SubIndex
	case stepByRank:
		return SubRank
	}
	return 0
}

// add puts a new element where find has said.
func (s *step) add(c *collection, i int, v []byte) uint8 {
	c.create(s.order())
	if c.kind == kindMap {
		key := s.where().stored()
		if !isKey(next(key).kind) {
			return Parameter
		}
		c.put(key, v)
		return OK
	}
	if i > c.maxBytes {
		return TooBig
	}
	c.fill(i)
	c.values = append(c.values, v)
	return OK
}

// within follows path from v, calls end on the value there, and returns the updated v. end gets
// ParticleNone if the value is yet to be created. With changes set, each enclosing collection is
// encoded again on the way back up; missing ones are created only if end has produced a value.
func (s *scope) within(v value, path []step, changes bool, end func(value) (value, uint8)) (value, uint8) {
	if len(path) == 0 {
		after, code := end(v)
		s.left.spend(perNewByte * max(0, len(after.data)-len(v.data)))
		return after, code
	}
	c, code := s.open(v, path[0].in())
	if code == BinType && (v.particle == ParticleList || v.particle == ParticleMap) && !s.env.Level0 {
		code = NotApplicable
	}
	if code != OK {
		return v, code
	}
	i, found, code := path[0].find(c, s.env.level13())
	switch {
	case c.absent && !changes:
		return v, OK
	case code == NotApplicable:
		return v, s.cause.fail(code, path[0].subcode())
	case code != OK:
		return v, code
	case !found && !changes:
		return v, NotApplicable
	}
	var child value
	if found {
		switch child = unpacked(c.values[i]); {
		case len(path) > 1 && child.particle != ParticleList && child.particle != ParticleMap && !s.env.Level0:
			return v, NotApplicable // BinType is for a path that ends at such a value
		case child.particle == ParticleNone:
			return v, BinType // nil is there, which is not the same as nothing
		}
	}
	rest := path[1:]
	if !found && len(rest) > 0 && rest[0].kind&stepMake == 0 && !s.env.level13() {
		// Inside an element that is being created, a step creates its own even without a flag.
		rest = slices.Clone(rest)
		rest[0].kind |= makePlain
	}
	child, code = s.within(child, rest, changes, end)
	if code != OK || !changes || child.particle == ParticleNone {
		return v, code
	}
	return path[0].put(c, i, found, child.packed(), s.env.level13())
}

// put stores v at the place that find has returned, and encodes the collection. In an ordered list
// the changed element may move.
func (s *step) put(c *collection, i int, found bool, v []byte, level13 bool) (value, uint8) {
	if c.left.exhausted() { // each step on the way back could fill a long list
		return value{}, Parameter
	}
	if found {
		c.values[i] = v
	} else if code := s.add(c, i, v); code != OK {
		return value{}, code
	}
	if level13 && c.kind == kindList {
		c.sort()
	} else if c.orderedList() {
		// The element goes in front of equal ones, which may differ from it in their order flags.
		c.values = slices.Delete(c.values, i, i+1)
		to, _ := slices.BinarySearchFunc(c.values, v, compare)
		c.values = slices.Insert(c.values, to, v)
	}
	return c.value(), OK
}

// open decodes v as a collection of kind k and charges the work. A missing value gives an empty
// collection marked absent, and a value of another type BinType.
func (s *scope) open(v value, k kind) (*collection, uint8) {
	h := next(v.data)
	switch {
	case v.particle == ParticleNone:
		return &collection{kind: k, absent: true, left: &s.left, maxBytes: s.env.maxBytes()}, OK
	case v.particle != ParticleList && v.particle != ParticleMap || h.kind != k:
		return nil, BinType
	case !s.left.spend(openingCost(len(v.data), h.count)):
		return nil, Parameter
	}
	c := open(v.data)
	c.left, c.maxBytes = &s.left, s.env.maxBytes()
	return c, OK
}
