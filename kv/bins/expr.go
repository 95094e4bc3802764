package bins

import "math"

// Expressions are compiled once, which finds all that is wrong with them, and then
// evaluated for records. They come as MessagePack: a list begins with a code and is an
// operation, anything else is itself.
//
// What cannot be known (a bin is absent or of another type, a call fails, something is
// divided by zero) is unknown. It is a value like others, and true and false can win over
// it.

// dataType is the type of an expression. It is known before it is evaluated.
type dataType uint8

const (
	typeNil dataType = iota
	typeBool
	typeInteger
	typeText
	typeList
	typeMap
	typeBytes
	typeFloat
	typeGeo
	typeHLL
	endOfTypes

	// typeUnknown is the type of the unknown operand. As the static type of an expression it is
	// compatible with every other type.
	typeUnknown
	typeRemoved // says that an element is to be removed, see select.go
)

// typeOf has the types by what is in a bin.
var typeOf = [...]dataType{
	ParticleInteger: typeInteger, ParticleFloat: typeFloat, ParticleString: typeText, ParticleBytes: typeBytes,
	7: typeBytes, 8: typeBytes, 9: typeBytes, 10: typeBytes, 11: typeBytes, 12: typeBytes,
	ParticleBool: typeBool, ParticleHLL: typeHLL, ParticleMap: typeMap, ParticleList: typeList, ParticleGeo: typeGeo,
}

// particleOf has what is in a bin by type.
var particleOf = [endOfTypes]byte{
	typeBool: ParticleBool, typeInteger: ParticleInteger, typeText: ParticleString, typeList: ParticleList,
	typeMap: ParticleMap, typeBytes: ParticleBytes, typeFloat: ParticleFloat, typeGeo: ParticleGeo, typeHLL: ParticleHLL,
}

// operand is a value while expressions are evaluated.
type operand struct {
	is       dataType
	picked   bool   // it is a map that a call has read, and may be in rank order; see inKeyOrder
	unsorted bool   // it is a literal with a map whose keys are out of order; see sortedOperand
	number   int64  // of a bool (0 or 1) or integer, or the bits of a float
	data     []byte // of all others, as in a value
}

var unknown = operand{is: typeUnknown}

func integerOperand(n int64) operand { return operand{is: typeInteger, number: n} }

func floatOperand(f float64) operand {
	return operand{is: typeFloat, number: int64(floatBits(f))}
}

func boolOperand(b bool) operand {
	if b {
		return operand{is: typeBool, number: 1}
	}
	return operand{is: typeBool}
}

func (o operand) float() float64 { return math.Float64frombits(uint64(o.number)) }

func (o operand) isTrue() bool { return o.is == typeBool && o.number == 1 }

func (o operand) isFalse() bool { return o.is == typeBool && o.number == 0 }

// operand turns a bin's value into one for expressions; an absent one is unknown.
func (v value) operand() operand {
	switch v.particle {
	case ParticleNone:
		return unknown
	case ParticleInteger, ParticleFloat:
		return operand{is: typeOf[v.particle], number: v.integer()}
	case ParticleBool:
		return boolOperand(v.data[0] != 0)
	}
	return operand{is: typeOf[v.particle], data: v.data}
}

// value is the reverse. Nil and what is not known have none.
func (o operand) value() value {
	switch o.is {
	case typeNil, typeUnknown, typeRemoved:
		return value{}
	case typeBool:
		return boolean(o.number != 0)
	case typeInteger:
		return integer(o.number)
	case typeFloat:
		return float(o.float())
	}
	return value{particleOf[o.is], o.data}
}

// expression is a compiled expression: its static type and a closure that evaluates it. Whatever
// the type, eval may return unknown.
type expression struct {
	is   dataType
	eval func(*scope) operand
}

// compiled is a whole expression, with what is needed to evaluate it.
type compiled struct {
	expression
	variables int // how many it has
	// work is charged for each evaluation. It is the length of the source: no part is evaluated
	// twice, and functions whose cost depends on their operands charge that themselves.
	work     int
	metadata bool  // it depends on more than the bins
	mistyped error // the first error of checkOperand; the expression can still be evaluated
}

func (c *compiled) isCondition() bool { return c.is == typeBool || c.is == typeUnknown }

// run evaluates c with a fresh set of variables. It restores the previous set afterwards, because a
// path selection inside an expression runs further expressions in the same scope.
func (c *compiled) run(s *scope) operand {
	if !s.left.spend(c.work) {
		return unknown
	}
	outer := s.variables
	s.variables = make([]operand, c.variables)
	o := c.eval(s)
	s.variables = outer
	return o
}
