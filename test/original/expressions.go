package original

import (
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/bins"
)

// The types of expressions, as the protocol numbers them.
const (
	typeNil = iota
	typeBool
	typeInteger
	typeText
	typeList
	typeMap
	typeBytes
	typeFloat
	_ // GeoJSON
	typeHLL
)

// binOf has the name of the bin of each type.
var binOf = [...]string{
	typeNil: "none", typeBool: "t", typeInteger: "i", typeText: "s", typeList: "l", typeMap: "m", typeBytes: "y",
	typeFloat: "f", typeHLL: "h",
}

var types = []int{typeBool, typeInteger, typeText, typeList, typeMap, typeBytes, typeFloat, typeHLL}

type variable struct {
	name string
	is   int
}

func (g *generator) anyType() int {
	return oneOf(g, typeInteger, typeFloat, typeList, typeMap, oneOf(g, types...), oneOf(g, types...))
}

// expressionCommand returns a command that evaluates an expression, as an operation or as a filter.
func (g *generator) expressionCommand(kind string) Command {
	c := Command{Kind: kind, Record: []bins.Op{write("keep", 1)}}
	for _, is := range types {
		c.Record = append(c.Record, write(binOf[is], g.value(is)))
	}
	if g.oneIn(2) {
		c.Record = append(c.Record, write(Bin, 7))
	}
	depth := oneOf(g, 1, 1, 2, 2, 3)
	c.Op = bins.Op{Code: bins.OpExpRead, Name: Bin, Particle: bins.ParticleBytes}
	switch {
	case kind == "filter":
		c.Op, c.Filter = bins.Op{Code: bins.OpRead, Name: "keep"}, g.expression(typeBool, depth)
	case g.oneIn(3):
		is := oneOf(g, g.anyType(), g.anyType(), g.anyType(), typeNil)
		c.Op.Code, c.Op.Value = bins.OpExpWrite, list(g.expression(is, depth), oneOf(g, 0, 0, g.IntN(32)))
	default:
		c.Op.Value = list(g.expression(g.anyType(), depth), oneOf(g, 0, 0, 0, 16))
	}
	return c
}

func (g *generator) value(is int) packed {
	switch is {
	case typeBool:
		return pack(g.oneIn(2))
	case typeInteger:
		return pack(oneOf(g, g.IntN(6), g.IntN(6), g.IntN(6), -1, -7, 63, 64, 1000, math.MaxInt64, math.MinInt64))
	case typeText:
		return pack(oneOf(g, "", "a", "ab", "b", "é"))
	case typeList, typeMap:
		return g.collection(is == typeMap, oneOf(g, 0, 0, 0, 1))
	case typeBytes:
		return pack(g.blob())
	case typeFloat:
		return pack(oneOf(g, 0, 1, 1, 2, 2, 1.5, -2.5, -1, 10, 1e19, -1e300, math.Inf(1), math.Copysign(0, -1)))
	case typeHLL:
		return g.sketch()
	}
	return pack(nil)
}

// quoted returns the expression for a constant. An unquoted list would be a call.
func quoted(v any) packed {
	if p := pack(v); p.isList() {
		return list(126, p)
	}
	return pack(v)
}

// leaf returns an expression without operands.
func (g *generator) leaf(is int) packed {
	for _, v := range g.variables {
		if v.is == is && g.oneIn(2) {
			return list(124, name(v.name))
		}
	}
	switch {
	case is == typeNil:
		return pack(nil)
	case g.inSelection && !g.oneIn(3):
		return list(122, is, oneOf(g, 1, 1, 1, 1, 1, 0, 0, 2))
	case !g.inSelection && g.oneIn(12): // a bin that is missing, or probably of another type
		return list(81, is, name(oneOf(g, "none", "i")))
	case !g.inSelection && (is == typeHLL || g.oneIn(2)):
		return list(81, is, name(binOf[is]))
	}
	return quoted(g.value(is))
}

// expression returns an expression that almost always has the given type.
func (g *generator) expression(is, depth int) packed {
	if g.oneIn(150) {
		is = g.anyType()
	}
	if depth == 0 {
		return g.leaf(is)
	}
	depth--
	switch g.IntN(16) {
	case 0:
		otherwise := oneOf(g, g.expression(is, depth), list(0))
		return list(123, g.expression(typeBool, depth), g.expression(is, depth), otherwise)
	case 1:
		v := variable{fmt.Sprint("v", g.Uint32()), oneOf(g, is, g.anyType())}
		definition := g.expression(v.is, depth)
		g.variables = append(g.variables, v)
		defer func() { g.variables = g.variables[:len(g.variables)-1] }()
		return list(125, name(v.name), definition, g.expression(is, depth))
	case 2, 3, 4, 5, 6:
		if e := g.call(is, depth); e != nil {
			return e
		}
	}
	switch is {
	case typeBool:
		return g.condition(depth)
	case typeInteger, typeFloat:
		return g.arithmetic(is, depth)
	case typeList:
		if g.oneIn(6) {
			return list(101+g.IntN(2), g.expression(typeMap, depth))
		}
	}
	if e := g.call(is, depth); e != nil && !g.oneIn(4) {
		return e
	}
	return g.leaf(is)
}

// apply returns a call of the function with the given opcode on count operands of one type.
func (g *generator) apply(code, count, is, depth int) packed {
	call := []any{code}
	for range count {
		call = append(call, g.expression(is, g.IntN(depth+1)))
	}
	return list(call...)
}

func (g *generator) operandCount() int { return oneOf(g, 1, 2, 2, 2, 2, 2, 3, 3) }

func (g *generator) condition(depth int) packed {
	switch g.IntN(10) {
	case 0, 1:
		return g.apply(oneOf(g, 16, 17, 19), 2+g.IntN(2), typeBool, depth)
	case 2:
		return g.apply(18, 1, typeBool, depth)
	case 3:
		is := oneOf(g, typeInteger, g.anyType(), typeNil)
		return list(9, g.expression(is, depth), g.expression(typeList, depth))
	}
	is := oneOf(g, typeInteger, g.anyType(), g.anyType())
	if is == typeHLL && !g.oneIn(10) {
		is = typeFloat
	}
	return list(1+g.IntN(6), g.expression(is, depth), g.expression(is, g.IntN(depth+1)))
}

func (g *generator) arithmetic(is, depth int) packed {
	switch choice := g.IntN(10); {
	case choice == 0 && is == typeInteger:
		// The divisors are constants, because Aerospike crashes if it divides the least integer by -1.
		a, b := g.expression(is, depth), oneOf(g, 0, 1, 2, 3, -7, 64, math.MaxInt64)
		return oneOf(g, list(23, a), list(23, a, b), list(26, a, b), list(23, a, b, oneOf(g, 0, 2, math.MaxInt64)))
	case choice == 0:
		return g.apply(23, g.operandCount(), is, depth)
	case choice < 4:
		return g.apply(oneOf(g, 20, 21, 22, 50, 51), g.operandCount(), is, depth)
	case is == typeFloat && choice < 6:
		return g.apply(oneOf(g, 24, 25), 2, is, depth)
	case is == typeFloat && choice < 9:
		return g.apply(oneOf(g, 27, 28, 29), 1, is, depth)
	case is == typeFloat:
		return g.apply(31, 1, typeInteger, depth)
	case choice == 4:
		return g.apply(oneOf(g, 32, 33, 34), g.operandCount(), is, depth)
	case choice < 7:
		return g.apply(oneOf(g, 36, 37, 38), 2, is, depth)
	case choice == 7:
		return g.apply(oneOf(g, 27, 35, 39), 1, is, depth)
	case choice == 8:
		return list(oneOf(g, 40, 41), g.expression(is, depth), g.expression(typeBool, 0))
	}
	return oneOf(g, g.apply(30, 1, typeFloat, depth), list(82, name(binOf[g.anyType()])), list(82, name("none")))
}

// call returns an expression that runs an operation on a value, or nil if it finds none of the type.
func (g *generator) call(is, depth int) packed {
	for range 20 {
		on := oneOf(g, typeList, typeList, typeMap, typeMap, typeBytes, typeHLL)
		var o operation
		switch {
		case on == typeBytes:
			o = g.bitsOp()
		case on == typeHLL:
			o = g.hllOp()
		case !g.inSelection && g.oneIn(12):
			outer := g.variables
			g.variables = nil
			o, g.variables = g.selection(), outer
		case g.oneIn(8):
			o = g.collectionOp(g.oneIn(2))
			o.path = g.path(on == typeMap)
		default:
			o = g.collectionOp(on == typeMap)
		}
		module := o.module
		if o.modifies {
			o.returns, module = on, module|0x40
		}
		if o.returns == typeInteger && o.module == moduleCollections && g.oneIn(8) {
			o.returns = is // an element may have any type
		}
		if o.returns != is {
			continue
		}
		if o.call[0] != 254 {
			g.asExpressions(o.call[1:])
		}
		return list(127, is, module, o.encode(), g.expression(on, depth))
	}
	return nil
}

// asExpressions quotes the lists among the arguments of a call, and replaces a few integers with a bin.
func (g *generator) asExpressions(arguments []any) {
	for i, argument := range arguments {
		_, isInteger := argument.(int)
		arguments[i] = quoted(argument)
		if isInteger && i == 1 && g.oneIn(10) {
			arguments[i] = list(81, typeInteger, name(oneOf(g, "keep", "keep", "none")))
		}
	}
}
