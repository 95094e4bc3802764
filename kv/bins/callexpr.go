package bins

import "cmp"

// moduleChanges is added to a module if the result is the changed value, and not what the operation returns.
const moduleChanges = 0x40

// callExpression compiles an expression that runs a list, map, bit, HyperLogLog or text operation
// on a value. Its arguments are the result type, the module, the request [opcode, argument, …], and
// the expression for the value. Lists among the request's arguments are expressions themselves.
//
// A modifying operation evaluates to the modified value and leaves the record alone. Any failure
// evaluates to unknown.
func callExpression(c *compiler, a *arguments) expression {
	is, module, request := a.dataType(), a.integer(), a.any()
	on := c.next(a, typeUnknown)
	if a.bad || module&^moduleChanges >= int64(len(modules)) || module < 0 {
		return c.wrong()
	}
	call := modules[module&^moduleChanges]
	c.mistyped = cmp.Or(c.mistyped, checkOperand(module&^moduleChanges, request, on.is))
	t := c.template(request)
	return expression{is, func(s *scope) operand {
		o := s.sortedOperand(on.eval(s))
		request := t.fill(s)
		if o.is == typeUnknown || request == nil || !s.left.spend(perElement+len(o.data)+perArgumentByte*len(request)) {
			return unknown
		}
		after, result, code := call(s, o.value(), request, module&moduleChanges != 0)
		s.cause = Status{} // a failure becomes unknown, which has no subcode
		switch {
		case code != OK, s.left.exhausted(): // a selection may have skipped elements for it
			return unknown
		case module&moduleChanges != 0:
			result = after
		}
		if is == typeNil && result.particle == ParticleNone {
			return operand{is: typeNil}
		}
		o = result.operand()
		o.picked = o.is == typeMap && module&moduleChanges == 0
		return o.ifIs(is)
	}}
}

// inKeyOrder prepares an operand for being searched or compared, which needs the keys of a map in
// order. A call cannot sort its own result, because a client that selects by rank expects that
// order. If the budget ends here, the caller's next charge fails.
func (s *scope) inKeyOrder(o operand) operand {
	if o.picked && s.left.spend(perCheckedByte*len(o.data)) {
		if sorted := stored(o.data); sorted != nil {
			o.data = sorted
		}
	}
	return o
}

// sortedOperand is inKeyOrder that also sorts a literal, since clients send an unordered map in any order.
func (s *scope) sortedOperand(o operand) operand {
	o.picked = o.picked || (o.unsorted && !s.env.level13())
	return s.inKeyOrder(o)
}

// The protocol's numbers for the families of operations.
const (
	moduleCDT = iota
	moduleBits
	moduleHLL
	moduleText
)

// modules maps the protocol's module number to that family of operations.
var modules = [...]caller{
	moduleCDT:  callCDT,
	moduleBits: callBits,
	moduleHLL:  callHLL,
	moduleText: callText,
}

// template is an encoded request with holes where its arguments are expressions. fill evaluates
// them and splices in the results, which gives a request that a caller can execute as usual.
type template []part

// part is some bytes as they are, and an expression whose value comes next. The last has
// none.
type part struct {
	fixed []byte
	then  *expression
}

// template splits request at the arguments that are expressions, and compiles these. Offsets are
// computed from the end of the request, which is why nothing may follow the inner operation of a
// request with a path.
func (c *compiler) template(request []byte) template {
	a, number := call(request)
	if number == selectInPath {
		// The selection is compiled here only to learn whether it uses metadata, and again for each
		// evaluation. Its expressions begin at depth 0, so it is the budget that limits how deeply
		// selections nest.
		s := scope{left: *c.left, env: Env{Meter: c.meter, Level12: c.level12}}
		s.env.checksConstants = c.checksConstants
		x, _ := newSelection(&s, request)
		*c.left, c.metadata = s.left, c.metadata || x.usesMetadata()
		c.mistyped = cmp.Or(c.mistyped, x.mistyped)
		return template{{fixed: request}} // it has expressions, but these are for each element
	}
	if number == inPath {
		a.any() // the path is no expression
		inner := a.any()
		if a.left > 0 {
			c.wrong()
		}
		a, _ = call(inner)
	}
	var t template
	done := 0 // bytes of the request that are in parts
	for a.left > 0 && !a.bad {
		at := len(request) - len(a.rest)
		if v := a.any(); next(v).kind == kindList {
			e := c.expression(v)
			t = append(t, part{request[done:at], &e})
			done = at + len(v)
		}
	}
	if a.bad {
		c.wrong()
	}
	return append(t, part{fixed: request[done:]})
}

// fill returns the request, or nil if an argument is unknown.
func (t template) fill(s *scope) []byte {
	if len(t) == 1 {
		return t[0].fixed
	}
	var request []byte
	for _, p := range t {
		request = append(request, p.fixed...)
		if p.then == nil {
			break
		}
		o := p.then.eval(s)
		if o.is == typeUnknown || !s.left.spend(len(o.data)) {
			return nil
		}
		request = append(request, o.value().packed()...)
	}
	return request
}
