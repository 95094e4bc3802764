package bins

import "cmp"

// compile type-checks an encoded expression and turns it into a tree of closures, which may alias
// b. It returns false if the expression is invalid or the budget runs out.
func compile(b []byte, left *budget) (compiled, bool) {
	return compileIn(b, left, &Env{checksConstants: true})
}

// compile compiles an expression of the request at hand.
func (s *scope) compile(b []byte) (compiled, bool) { return compileIn(b, &s.left, &s.env) }

func compileIn(b []byte, left *budget, env *Env) (compiled, bool) {
	c := compiler{left: left, meter: env.Meter, level12: env.level12(), checksConstants: env.checksConstants}
	e := c.expression(b)
	return compiled{e, c.variables, len(b), c.metadata, c.mistyped}, !c.bad
}

// compiler is the state of one compilation. An error sets bad and yields the placeholder wrong, so
// that the individual functions need not propagate it.
type compiler struct {
	left      *budget
	meter     *Meter
	level12   bool // see Env
	bad       bool
	depth     int
	visible   []variable // the innermost last
	variables int        // declared so far
	metadata  bool       // see compiled
	mistyped  error      // see compiled

	checksConstants bool // see Env
}

// Functions with opcodes in this inclusive range read a record's metadata rather than its bins.
const firstMetadata, lastMetadata = 64, 80

// wrong always evaluates to unknown. It takes the place of an expression that failed to compile.
var wrong = expression{is: typeUnknown, eval: func(*scope) operand { return unknown }}

func (c *compiler) wrong() expression {
	c.bad = true
	return wrong
}

func constant(o operand) expression {
	return expression{is: o.is, eval: func(*scope) operand { return o }}
}

// expression compiles one encoded expression. A list is a call, [opcode, argument, …], and anything
// else is a literal. Nesting is limited to maxDepth, which also bounds the recursion when the
// result is evaluated.
func (c *compiler) expression(b []byte) expression {
	if !c.left.spend(perElement + len(b)) {
		return c.wrong()
	}
	h := next(b)
	if h.kind != kindList {
		return c.literal(b)
	}
	if c.depth++; c.depth > maxDepth || c.bad {
		return c.wrong()
	}
	defer func() { c.depth-- }()
	a := arguments{rest: b[h.size:], left: h.count}
	code := a.integer()
	if a.bad || code < 0 || code >= int64(len(functions)) || functions[code] == nil {
		return c.wrong()
	}
	c.metadata = c.metadata || code >= firstMetadata && code <= lastMetadata
	e := functions[code](c, &a)
	if a.bad || a.left > 0 {
		return c.wrong()
	}
	return e
}

// literal compiles a constant. A wildcard or infinity on its own evaluates to unknown; inside a
// quoted list they are kept, and take effect in comparisons. The protocol requires the keys of a
// literal map to be in order only for searches, so they are not sorted here.
func (c *compiler) literal(b []byte) expression {
	checked := check{rest: b}
	switch {
	case !checked.value(0) || len(checked.rest) > 0:
		return c.wrong()
	case next(b).kind == kindNil:
		return constant(operand{is: typeNil})
	}
	o := unpacked(b).operand()
	o.unsorted = checked.disorder
	if c.checksConstants {
		c.mistyped = cmp.Or(c.mistyped, checkGeoConstant(o))
	}
	return constant(o)
}

// next compiles the next argument. It must have the type, unless that is typeUnknown.
func (c *compiler) next(a *arguments, is dataType) expression {
	b := a.any()
	if a.bad {
		return c.wrong()
	}
	e := c.expression(b)
	if is != typeUnknown && e.is != is && e.is != typeUnknown {
		return c.wrong()
	}
	return e
}

// all compiles the remaining arguments, of which there must be at least one, and all of type is. If
// that is typeUnknown, the first argument with a definite type decides. The type is returned.
func (c *compiler) all(a *arguments, is dataType) ([]expression, dataType) {
	es := make([]expression, 0, a.left)
	for {
		e := c.next(a, is)
		if is == typeUnknown {
			is = e.is
		}
		if es = append(es, e); a.left == 0 || c.bad {
			return es, is
		}
	}
}

// name returns the next argument, a string without a type.
func (a *arguments) name() string {
	name, valid := plainText(a.any())
	a.bad = a.bad || !valid
	return name
}

func (a *arguments) dataType() dataType {
	is := a.integer()
	a.bad = a.bad || is < 0 || is >= int64(endOfTypes)
	return dataType(is)
}
