package ael

import (
	"math"
	"slices"

	"github.com/arionkv/arion/kv/bins"
)

// A Condition is a secondary index lookup that returns a superset of the records that match a filter.
type Condition struct {
	// Index is the definition that an index must have to serve the lookup. The set is left unspecified.
	Index bins.Index
	// Min and Max are the inclusive bounds of a lookup in an integer index.
	Min, Max int64
	// Value is the string, bytes or GeoJSON value to look up in a non-integer index.
	Value string
}

const (
	maxContextSteps = 7
	maxLookupBytes  = 2048 // exclusive limit
)

// A finder extracts index conditions from the terms of a filter's top-level "and".
type finder struct {
	conditions []Condition
	ranges     map[bins.Index]int // position in conditions of the range for each scalar integer index
	impossible bool
}

func conditionsOf(filter node) (conditions []Condition, impossible bool) {
	f := finder{ranges: map[bins.Index]int{}}
	terms := []node{filter}
	if and, ok := filter.(*operation); ok && and.name == "and" {
		terms = and.operands(nil)
	}
	for _, term := range terms {
		f.term(term)
	}
	return slices.DeleteFunc(f.conditions, func(c Condition) bool { return c.Min > c.Max }), f.impossible
}

// mirrored maps each comparison operator that can use an index to the equivalent operator for swapped
// operands.
var mirrored = map[string]string{"==": "==", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

func (f *finder) term(term node) {
	op, ok := term.(*operation)
	if !ok {
		f.presence(term, "exists")
		return
	}
	if len(op.args) != 2 {
		return
	}
	for i, relation := range []string{op.name, mirrored[op.name]} {
		subject := op.args[i]
		value, ok := fold(op.args[1-i])
		switch {
		case !ok:
		case op.name == "geoCompare":
			f.lookUp(subject, bins.Whole, value)
		case value.typ == geoType: // a geo index finds intersecting shapes, not equal ones
		case op.name == "in" && i == 1:
			f.lookUp(subject, bins.Elements, value)
		case mirrored[op.name] != "":
			f.comparison(subject, relation, value)
		}
	}
}

// fold evaluates n if it is a literal, or integer arithmetic on literals. It returns false for any other
// node.
func fold(n node) (constant, bool) {
	if value, ok := n.(*literal); ok {
		return value.constant, true
	}
	op, ok := n.(*operation)
	if !ok || typeOf(op) != intType || !slices.Contains([]string{"+", "-", "*", "%"}, op.name) {
		return constant{}, false
	}
	var result int64
	for i, arg := range op.args {
		value, ok := fold(arg)
		switch {
		case !ok, i > 0 && op.name == "%" && value.number == 0:
			return constant{}, false
		case i == 0 && op.function != negation, op.name == "+":
			result += value.number
		case op.name == "-":
			result -= value.number
		case op.name == "*":
			result *= value.number
		default:
			result %= value.number
		}
	}
	return integerConstant(result), true
}

func (f *finder) comparison(subject node, relation string, value constant) {
	switch {
	case value.typ == intType:
		low, high := bounds(relation, value.number)
		if low > 0 {
			f.presence(subject, "count")
		}
		for _, index := range sources(subject) {
			f.intersect(index, low, high)
		}
	case relation != "==":
	case value.typ == boolType && value.number == 1:
		f.presence(subject, "exists")
	default:
		f.lookUp(subject, bins.Whole, value)
	}
}

// bounds returns the inclusive range of integers x for which "x relation n" is true. If the range is empty,
// low is greater than high.
func bounds(relation string, n int64) (low, high int64) {
	switch {
	case relation == ">" && n == math.MaxInt64, relation == "<" && n == math.MinInt64:
		return math.MaxInt64, math.MinInt64
	case relation == ">":
		return n + 1, math.MaxInt64
	case relation == ">=":
		return n, math.MaxInt64
	case relation == "<":
		return math.MinInt64, n - 1
	case relation == "<=":
		return math.MinInt64, n
	}
	return n, n
}

// intersect narrows the lookup range of a scalar integer index to [low, high]. It must not be used for an
// index on the elements of a list or map, because different elements can satisfy different terms of the
// filter.
func (f *finder) intersect(index bins.Index, low, high int64) {
	index.Type = bins.ParticleInteger
	i, ok := f.ranges[index]
	if !ok {
		i = len(f.conditions)
		f.ranges[index] = i
		f.conditions = append(f.conditions, Condition{Index: index, Min: low, Max: high})
	}
	c := &f.conditions[i]
	c.Min, c.Max = max(c.Min, low), min(c.Max, high)
	f.impossible = f.impossible || (c.Min > c.Max && index.Bin != "")
}

func (f *finder) lookUp(subject node, of bins.Part, value constant) {
	for _, index := range sources(subject) {
		index.Of = of
		f.equal(index, value)
	}
}

func (f *finder) equal(index bins.Index, value constant) {
	if value.typ == geoType || (value.typ&keyTypes != 0 && len(value.text) < maxLookupBytes) {
		index.Type = byte(particles[value.typ])
		f.conditions = append(f.conditions, Condition{index, value.number, value.number, value.text})
	}
}

// presence derives an index condition from a filter term that is true only if the last step of a path selects at
// least one element. The condition applies to an index on the list or map from which that step selects. Nothing
// is added unless n is a path that ends in the given method.
func (f *finder) presence(n node, method string) {
	p, ok := n.(*path)
	if !ok || p.name() != method || p.selects || len(p.steps) == 0 || p.last().inverted {
		return
	}
	last := p.last()
	index, ok := context(p.root, p.steps[:len(p.steps)-1])
	if !ok {
		return
	}
	for of, on := range [...]axis{bins.Elements: listValues, bins.MapKeys: mapKeys, bins.MapValues: mapValues} {
		index.Of = bins.Part(of)
		switch args := last.args; {
		case last.selector == on.one, last.selector == on.listed && len(args) == 1:
			f.equal(index, args[0])
		case last.selector == on.between && len(args) == 2 && args[0].typ == intType && args[1].typ == intType:
			index.Type = bins.ParticleInteger
			f.impossible = f.impossible || args[0].number > args[1].number
			if args[0].number < args[1].number {
				f.conditions = append(f.conditions, Condition{Index: index, Min: args[0].number, Max: args[1].number - 1})
			}
		}
	}
}

// sources returns the definitions of the indexes that would contain the value of n. Their Type is left unset.
func sources(n node) (indexes []bins.Index) {
	switch n := n.(type) {
	case *literal:
		return nil
	case *bin:
		indexes = append(indexes, bins.Index{Bin: n.name})
	case *path:
		if n.call != nil {
			break
		}
		index, ok := context(n.root, n.steps)
		if last := n.last().selector; ok && last != mapRanks.one && last != listRanks.one {
			indexes = append(indexes, index)
		}
	}
	return append(indexes, bins.Index{Expression: string(emit(n).bytes())})
}

// context describes an index on the value that the given path steps select from the root node. It sets the
// index's bin name and its context, which is the encoded path into the bin. The Boolean result is false if no
// such index can exist.
func context(root node, steps []*step) (index bins.Index, ok bool) {
	b, ok := root.(*bin)
	if !ok || len(steps) > maxContextSteps {
		return index, false
	}
	var items []form
	for _, s := range steps {
		if s.fansOut() || s.selector == mapValues.one || s.selector == listValues.one {
			return index, false
		}
		items = append(items, integer(s.kind), encoded(s.args[0].packed))
	}
	index.Bin = b.name
	if len(items) > 0 {
		index.Context = string(list(items...).bytes())
	}
	return index, true
}
