package bins

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// relation builds a comparison of two operands. Different types are a compile error, also integer
// against float. If either operand is unknown, so is the result, even for "not equal".
func relation(holds func(order int) bool) function {
	return func(c *compiler, a *arguments) expression {
		x := c.next(a, typeUnknown)
		y := c.next(a, x.is)
		return expression{typeBool, func(s *scope) operand {
			p, q := s.sortedOperand(x.eval(s)), s.sortedOperand(y.eval(s))
			if p.is != q.is || p.is == typeUnknown || !s.left.spend(len(p.data)+len(q.data)) {
				return unknown
			}
			if p.is == typeFloat && (math.IsNaN(p.float()) || math.IsNaN(q.float())) && !s.env.level13() {
				return boolOperand(holds(-1) && holds(1)) // only "not equal" holds for NaN
			}
			return boolOperand(holds(p.compare(q)))
		}}
	}
}

// compare gives the order of two operands of the same type.
func (o operand) compare(other operand) int {
	switch o.is {
	case typeBool, typeInteger:
		return cmp.Compare(o.number, other.number)
	case typeFloat:
		return compareFloats(uint64(o.number), uint64(other.number))
	case typeList, typeMap:
		return compare(o.data, other.data)
	}
	return bytes.Compare(o.data, other.data)
}

// contains tells whether a value is in a list.
func contains(c *compiler, a *arguments) expression {
	v, list := c.next(a, typeUnknown), c.next(a, typeList)
	return expression{typeBool, func(s *scope) operand {
		p, q := s.inKeyOrder(v.eval(s)), list.eval(s)
		if p.is == typeUnknown || q.is == typeUnknown || !s.left.spend(len(p.data)+len(q.data)) {
			return unknown
		}
		wanted := p.value().packed()
		for other, rest := cut(q.data[next(q.data).size:]); other != nil; other, rest = cut(rest) {
			if compare(other, wanted) == 0 {
				return boolOperand(true)
			}
		}
		return boolOperand(false)
	}}
}

// junction builds "and" or "or" in three-valued logic. Evaluation stops at the first operand for
// which wins is true. If there is none, any unknown operand makes the result unknown; the parameter
// otherwise is the result when all are known.
func junction(wins func(operand) bool, otherwise bool) function {
	return func(c *compiler, a *arguments) expression {
		es, _ := c.all(a, typeBool)
		return expression{typeBool, func(s *scope) operand {
			result := boolOperand(otherwise)
			for _, e := range es {
				o := e.eval(s)
				if wins(o) {
					return o
				}
				if o.is != typeBool {
					result = unknown
				}
			}
			return result
		}}
	}
}

// exactlyOne compiles the test that exactly one operand is true. Evaluation stops with false at the
// second true operand, or with unknown at the first unknown one.
func exactlyOne(c *compiler, a *arguments) expression {
	es, _ := c.all(a, typeBool)
	return expression{typeBool, func(s *scope) operand {
		count := 0
		for _, e := range es {
			switch o := e.eval(s); {
			case o.is != typeBool:
				return unknown
			case o.isTrue():
				count++
			}
			if count > 1 {
				return boolOperand(false)
			}
		}
		return boolOperand(count == 1)
	}}
}

// conditions compiles an if-else chain: pairs of a condition and a result, then a default. All
// results must have the same type, and only the chosen one is evaluated. An unknown condition does
// not fall through, but makes the whole expression unknown.
func conditions(c *compiler, a *arguments) expression {
	var when, then []expression
	is := typeUnknown
	result := func() {
		e := c.next(a, is)
		if is == typeUnknown {
			is = e.is
		}
		then = append(then, e)
	}
	for a.left > 1 && !c.bad {
		when = append(when, c.next(a, typeBool))
		result()
	}
	result()
	return expression{is, func(s *scope) operand {
		for i := range when {
			switch o := when[i].eval(s); {
			case o.is != typeBool:
				return unknown
			case o.isTrue():
				return then[i].eval(s)
			}
		}
		return then[len(when)].eval(s)
	}}
}

// variable is a name that an expression has given to a value.
type variable struct {
	name  string
	at    int // in the scope's variables
	value expression
}

// let gives names to values, for use in what follows and in the last argument.
//
// Names are resolved at compile time to positions in scope.variables. All bindings are evaluated in
// order before the body, whether it uses them or not.
func let(c *compiler, a *arguments) expression {
	outside := len(c.visible)
	for a.left > 1 && !c.bad {
		name := a.name()
		e := c.next(a, typeUnknown)
		c.visible = append(c.visible, variable{name, c.variables, e})
		c.variables++
	}
	body := c.next(a, typeUnknown)
	own := slices.Clone(c.visible[outside:])
	c.visible = c.visible[:outside]
	return expression{body.is, func(s *scope) operand {
		for i := range own {
			s.variables[own[i].at] = own[i].value.eval(s)
		}
		return body.eval(s)
	}}
}

// variableValue compiles a reference to the innermost variable of a name. The search is linear, and
// is therefore charged to the budget.
func variableValue(c *compiler, a *arguments) expression {
	name := a.name()
	c.left.spend(len(c.visible) * (1 + len(name)))
	for i := len(c.visible) - 1; i >= 0; i-- {
		if v := c.visible[i]; v.name == name {
			return expression{v.value.is, func(s *scope) operand { return s.variables[v.at] }}
		}
	}
	return c.wrong()
}
