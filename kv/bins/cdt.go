package bins

import "slices"

// Operations on lists and maps, which the protocol calls collection data types (CDT).

// cdtOp is an operation on a list or map.
type cdtOp struct {
	on      kind
	changes bool
	// makes is set if the operation also runs on a missing collection, which it may create. Other
	// operations succeed there without a result.
	makes bool
	run   func(c *collection, a *arguments) (value, uint8)
}

const (
	maxCDT           = 128 // above all numbers
	numberOfSort     = 13
	numberOfJoin     = 28
	numberOfSize     = 16 // of lists; that of maps:
	numberOfLen      = 96
	numberOfGetByKey = 97
	numberOfCount    = 253 // the size of a list or a map
)

// cdtOps is indexed by opcode. An entry with a nil run is not supported.
var cdtOps [maxCDT]cdtOp

func init() {
	for _, g := range gets {
		cdtOps[g.get] = cdtOp{on: g.on, run: g.run(false)}
		cdtOps[g.remove] = cdtOp{on: g.on, run: g.run(true), changes: true}
	}
	for number, run := range listChanges {
		cdtOps[number] = cdtOp{on: kindList, run: run, changes: true, makes: true}
	}
	for number, run := range mapChanges {
		cdtOps[number] = cdtOp{on: kindMap, run: run, changes: true, makes: true}
	}
	for _, number := range []byte{7, 8, 10, 11, numberOfSort, 75} { // remove, sort and clear
		cdtOps[number].makes = false
	}
	cdtOps[numberOfJoin] = cdtOp{on: kindList, run: joinTexts}
	cdtOps[numberOfSize] = cdtOp{on: kindList, run: size}
	cdtOps[numberOfLen] = cdtOp{on: kindMap, run: size}
}

// get defines a pair of opcodes that select elements in the same way: one reads them and the other
// removes them.
type get struct {
	on          kind
	get, remove byte
	pick        picker
	returns     int64 // what is returned, if no argument says it
}

// gets lists the operations that select elements. The first two rows are older opcodes without a
// return type argument; they always return values.
var gets = []get{
	{kindList, 17, 5, byIndex, returnValue},
	{kindList, 18, 6, byIndexRange, returnValue},

	{kindList, 19, 32, byIndex, 0},
	{kindList, 20, 33, byFirstValue, 0},
	{kindList, 21, 34, byRank, 0},
	{kindList, 22, 35, byEqualValue, 0},
	{kindList, 23, 36, byValues, 0},
	{kindList, 24, 37, byIndexRange, 0},
	{kindList, 25, 38, byValueInterval, 0},
	{kindList, 26, 39, byRankRange, 0},
	{kindList, 27, 40, byRankFrom, 0},

	{kindMap, 97, 76, byKey, 0},
	{kindMap, 98, 77, byIndex, 0},
	{kindMap, 99, 78, byFirstValue, 0},
	{kindMap, 100, 79, byRank, 0},
	{kindMap, 102, 82, byEqualValue, 0},
	{kindMap, 103, 84, byKeyInterval, 0},
	{kindMap, 104, 85, byIndexRange, 0},
	{kindMap, 105, 86, byValueInterval, 0},
	{kindMap, 106, 87, byRankRange, 0},
	{kindMap, 107, 81, byKeys, 0},
	{kindMap, 108, 83, byValues, 0},
	{kindMap, 109, 88, byIndexFrom, 0},
	{kindMap, 110, 89, byRankFrom, 0},
}

// run returns the implementation of the reading or the removing opcode. The result is built before
// the removal, so indexes and ranks refer to the collection as it was.
func (g get) run(remove bool) func(c *collection, a *arguments) (value, uint8) {
	return func(c *collection, a *arguments) (value, uint8) {
		returns := g.returns
		if returns == 0 {
			returns = a.integer()
		}
		p, code := g.pick(c, a)
		negated, found := false, false
		switch {
		case a.bad:
			return value{}, Parameter
		case code != OK:
			return value{}, code
		case returns&returnInverted == 0:
		case p.one && remove && len(c.values) == 0:
			// Nothing to remove is no error.
		case g.get == numberOfGetByKey && len(p.at) == 0 && c.flags&ordered != 0 && !a.level13:
			// An ordered map reports a missing key before it looks at the flag.
		case a.level13 && returns == returnInverted|returnExists && c.kind == kindList && len(c.values) == 0 &&
			p.by == valueOrder:
			return boolean(true), OK
		case p.one:
			return value{}, NotApplicable
		default:
			negated = returns == returnInverted|returnExists && !a.level13 && g.negatesExists(c, p)
			found = len(p.at) > 0
			p = c.complement(p, a)
		}
		v, code := c.result(p, returns, a)
		if negated {
			v = boolean(!found)
		}
		if remove && code == OK {
			c.remove(p.at)
		}
		return v, code
	}
}

// negatesExists reports whether the flag returnInverted negates the answer to returnExists for the selection p.
// Otherwise the answer is whether any element was not selected. Aerospike is inconsistent about this, and filters
// depend on it.
func (g get) negatesExists(c *collection, p pick) bool {
	unordered := c.flags&ordered == 0
	switch g.get {
	case 22, 25: // a list, by value or value interval
		return unordered
	case 26, 27: // a list, by ranks
		return unordered && len(c.values) > 0
	case 102, 105: // a map, by value or value interval
		return len(c.values) > 0
	case 103: // a map, by key interval
		return unordered
	case 104, 109: // a map, by indexes
		return unordered && c.isInterior(p.at)
	case 106, 110: // a map, by ranks
		return c.isInterior(p.ranks)
	}
	return false
}

// isInterior reports whether a range of positions is not empty, and includes neither the first nor the last.
func (c *collection) isInterior(positions []int) bool {
	return len(positions) > 0 && positions[0] > 0 && positions[len(positions)-1] < len(c.values)-1
}

// complement inverts the selection of an operation. The entries of a map on both sides of a range of ranks are
// returned in key order.
func (c *collection) complement(p pick, a *arguments) pick {
	others := c.inverted(p)
	if c.kind == kindMap && p.by == rankOrder && c.isInterior(p.ranks) && !a.level13 {
		slices.Sort(others.at)
	}
	return others
}

// result returns what a request wants to know about the elements p.
func (c *collection) result(p pick, returns int64, a *arguments) (value, uint8) {
	if p.runs != nil && returnsEachMatch(returns) {
		return c.inRequestOrder(p.runs, returns)
	}
	p.distinctRanks = !a.level13 && (c.orderedList() || len(p.at) == len(c.values))
	v, code := c.returned(c.inOrderOfOriginal(p, returns, a), returns&^returnInverted)
	if code == Parameter && !a.level0 { // no such return type
		code = NotApplicable
	}
	return v, code
}

func (v value) isCollection() bool { return v.particle == ParticleList || v.particle == ParticleMap }

func size(c *collection, _ *arguments) (value, uint8) {
	return integer(int64(len(c.values))), OK
}

// callCDT is the caller for lists and maps. It follows the request's path into v, decodes the
// collection there, runs the operation, and encodes the collection again if it was a write. A
// modifying opcode in a read request, or the reverse, fails with Parameter.
func callCDT(s *scope, v value, b []byte, changes bool) (after, result value, code uint8) {
	q := s.parse(b)
	if q.number == selectInPath {
		return callSelect(s, v, b, changes)
	}
	anyKind := q.number == numberOfCount && !q.args.level12
	if anyKind {
		q.number = numberOfSize
	}
	if q.args.bad || q.number >= maxCDT {
		return v, value{}, Parameter
	}
	op := &cdtOps[q.number]
	switch {
	case op.run == nil || op.changes != changes:
		return v, value{}, Parameter
	case v.particle == ParticleNone && q.number == numberOfSort && q.path == nil:
		return v, value{}, BinType // so does the original, unlike all others
	case len(q.path) > 0 && v.particle != ParticleNone && !v.isCollection() && !q.args.level13:
		return v, value{}, Parameter
	}
	after, code = s.follow(v, &q, changes, func(v value) (value, uint8) {
		if v.particle == ParticleNone && !op.makes {
			return v, OK
		}
		on := op.on
		if anyKind && v.particle == ParticleMap {
			on = kindMap
		}
		c, code := s.open(v, on)
		if code != OK {
			return v, code
		}
		if result, code = op.run(c, &q.args); code != OK || !changes || c.absent {
			return v, code
		}
		if c.declined && len(c.values) == 0 && len(q.path) > 0 && !q.args.level13 {
			return v, OK // a path is not created for a write that its flags have cancelled
		}
		return c.value(), OK
	})
	return after, result, code
}
