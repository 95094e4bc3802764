package bins

import (
	"math"
	"math/bits"
)

// function compiles one operator of the expression language. The opcode has been read already; the
// function must consume all remaining arguments, or the expression is rejected.
type function func(*compiler, *arguments) expression

// functions is indexed by the protocol's opcode. A nil entry is not supported.
var functions [128]function

// The codes of the functions that other files refer to. The relations have the codes from callEqual to
// callLessOrEqual.
const (
	callEqual       = 1
	callLessOrEqual = 6
	callDivide      = 23
	callMin         = 50
	callMax         = 51
	callQuote       = 126
	callModule      = 127
)

// The numbers of the text operations that other files refer to.
const (
	textMatches        = 16
	textOverwrite      = 51
	textReplaceMatches = 66
)

func init() { // not a literal, since these functions compile their arguments
	functions = [...]function{
		0: func(*compiler, *arguments) expression { return wrong }, // unknown, said outright

		// Comparisons.
		callEqual:       relation(func(order int) bool { return order == 0 }),
		2:               relation(func(order int) bool { return order != 0 }),
		3:               relation(func(order int) bool { return order > 0 }),
		4:               relation(func(order int) bool { return order >= 0 }),
		5:               relation(func(order int) bool { return order < 0 }),
		callLessOrEqual: relation(func(order int) bool { return order <= 0 }),
		7:               matches,
		8:               within,
		9:               contains,

		// Boolean logic, in which an operand may also be unknown.
		16: junction(operand.isFalse, true),                                                // and
		17: junction(operand.isTrue, false),                                                // or
		18: convert(typeBool, func(o operand) operand { return boolOperand(o.isFalse()) }), // not
		19: exactlyOne,

		// Arithmetic. Integers wrap around, and are never converted to floats implicitly.
		20: arithmetic{
			integers: func(a, b int64) int64 { return a + b },
			floats:   func(a, b float64) float64 { return a + b },
		}.compile,
		21: arithmetic{
			integers: func(a, b int64) int64 { return a - b },
			floats:   func(a, b float64) float64 { return a - b },
			opposite: true,
		}.compile,
		22: multiplication.compile,
		callDivide: arithmetic{
			integers: func(a, b int64) int64 { return a / b },
			floats:   func(a, b float64) float64 { return a / b },
			opposite: true, neutral: 1, divides: true,
		}.compile,
		24: arithmetic{floats: power, operands: 2, price: perPower}.compile,
		25: arithmetic{floats: func(a, base float64) float64 { return logarithm(a) / logarithm(base) }, operands: 2, price: perPower}.compile,
		26: arithmetic{integers: func(a, b int64) int64 { return a % b }, operands: 2, divides: true}.compile,

		27: absolute,
		28: convert(typeFloat, func(o operand) operand { return floatOperand(math.Floor(o.float())) }),
		29: convert(typeFloat, func(o operand) operand { return floatOperand(math.Ceil(o.float())) }),
		30: convert(typeFloat, func(o operand) operand { return integerOperand(truncated(o.float())) }),
		31: convert(typeInteger, func(o operand) operand { return floatOperand(float64(o.number)) }),

		// Bitwise operations on integers.
		32: arithmetic{integers: func(a, b int64) int64 { return a & b }}.compile,
		33: arithmetic{integers: func(a, b int64) int64 { return a | b }}.compile,
		34: arithmetic{integers: func(a, b int64) int64 { return a ^ b }}.compile,
		35: convert(typeInteger, func(o operand) operand { return integerOperand(^o.number) }),
		// Shift counts are taken modulo 64, so a negative one cannot panic.
		36: arithmetic{integers: func(a, by int64) int64 { return a << (by & 63) }, operands: 2}.compile,
		37: arithmetic{integers: func(a, by int64) int64 { return int64(uint64(a) >> (by & 63)) }, operands: 2}.compile,
		38: arithmetic{integers: func(a, by int64) int64 { return a >> (by & 63) }, operands: 2}.compile,
		39: convert(typeInteger, func(o operand) operand { return integerOperand(int64(bits.OnesCount64(uint64(o.number)))) }),
		40: firstBit(bits.LeadingZeros64),
		41: firstBit(func(n uint64) int { return 63 - bits.TrailingZeros64(n) }),

		callMin: arithmetic{
			integers: func(a, b int64) int64 { return min(a, b) },
			floats:   func(a, b float64) float64 { return min(a, b) },
			beats:    func(a, b float64) bool { return a < b },
		}.compile,
		callMax: arithmetic{
			integers: func(a, b int64) int64 { return max(a, b) },
			floats:   func(a, b float64) float64 { return max(a, b) },
			beats:    func(a, b float64) bool { return a > b },
		}.compile,

		// Record metadata. These opcodes must lie between firstMetadata and lastMetadata.
		64: digestModulo,
		65: fact(typeInteger, deviceSize),
		73: fact(typeInteger, func(*scope) operand { return integerOperand(0) }), // in memory; the original's, for data on disks
		66: fact(typeInteger, func(s *scope) operand { return integerOperand(int64(s.env.UpdatedMS) * nsInMS) }),
		67: fact(typeInteger, func(s *scope) operand { return integerOperand(int64(s.env.NowMS - s.env.UpdatedMS)) }),
		68: fact(typeInteger, expiresNS),
		69: fact(typeInteger, secondsLeft),
		70: fact(typeText, func(s *scope) operand { return operand{is: typeText, data: []byte(s.env.Set)} }),
		71: fact(typeBool, func(s *scope) operand { return boolOperand(len(s.env.Key) > 0) }),
		72: fact(typeBool, func(*scope) operand { return boolOperand(false) }), // a tombstone is no record here
		74: fact(typeInteger, recordSize),
		80: userKey,
		81: binValue,
		82: binParticle,
		99: toTextExpression,
		// The marker with which a modifying selection removes an element; see selection.changed.
		100: fact(typeUnknown, func(*scope) operand { return operand{is: typeRemoved} }),
		101: partsOfMap(func(m *collection) [][]byte { return m.keys }),
		102: partsOfMap(func(m *collection) [][]byte { return m.values }),

		122:        elementPart,
		123:        conditions,
		124:        variableValue,
		125:        let,
		callQuote:  func(c *compiler, a *arguments) expression { return c.literal(a.any()) }, // a list that is a value
		callModule: callExpression,
	}
}
