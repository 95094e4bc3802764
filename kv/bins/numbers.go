package bins

import "math"

// arithmetic describes a numeric operator that folds its operands from left to right. They must be
// all integers or all floats.
type arithmetic struct {
	integers func(a, b int64) int64 // nil if there is none for integers
	floats   func(a, b float64) float64
	operands int // how many there must be; 0 = one or more
	// opposite is set if a single operand is joined to the neutral number: 0-x, 1/x.
	opposite bool
	neutral  int64
	divides  bool // by an integer, which must not be 0
	price    int  // see budget
	// beats is set for min and max. It replaces floats from release.OriginalResults on.
	beats func(a, b float64) bool
}

func (f arithmetic) compile(c *compiler, a *arguments) expression {
	if f.operands != 0 && a.left != f.operands {
		return c.wrong()
	}
	es, is := c.all(a, typeUnknown)
	if is == typeInteger && f.integers == nil || is == typeFloat && f.floats == nil ||
		is != typeInteger && is != typeFloat && is != typeUnknown {
		return c.wrong()
	}
	if f.opposite && len(es) == 1 {
		es = []expression{constant(number(is, f.neutral)), es[0]}
	}
	switch {
	case f.divides && len(es) > 2: // the divisor is the product of all the other operands
		return byLevel(f.fold(is, es), f.fold(is, []expression{es[0], multiplication.fold(is, es[1:])}))
	case f.beats != nil && is != typeInteger:
		corrected := f
		corrected.floats = f.better
		return byLevel(f.fold(is, es), corrected.fold(is, es))
	}
	return f.fold(is, es)
}

// byLevel chooses between two forms of an expression when it is evaluated. The compiler cannot choose, because the
// filter of a read is compiled without a release level.
func byLevel(level13, corrected expression) expression {
	return expression{corrected.is, func(s *scope) operand {
		if s.env.level13() {
			return level13.eval(s)
		}
		return corrected.eval(s)
	}}
}

var multiplication = arithmetic{
	integers: func(a, b int64) int64 { return a * b },
	floats:   func(a, b float64) float64 { return a * b },
}

// better is min or max for floats. An operand replaces the result so far only if it beats it, so a NaN counts only
// as the first operand.
func (f arithmetic) better(best, other float64) float64 {
	if f.beats(other, best) {
		return other
	}
	return best
}

// fold returns the expression that applies the operator to the operands es.
func (f arithmetic) fold(is dataType, es []expression) expression {
	return expression{is, func(s *scope) operand {
		if !s.left.spend(f.price) {
			return unknown
		}
		sum := es[0].eval(s)
		for _, e := range es[1:] {
			sum = f.join(sum, e.eval(s))
		}
		return sum
	}}
}

// number is a whole number of a type.
func number(is dataType, n int64) operand {
	if is == typeFloat {
		return floatOperand(float64(n))
	}
	return integerOperand(n)
}

// join applies the operator to two operands. An unknown operand or an integer division by zero
// gives unknown.
func (f arithmetic) join(a, b operand) operand {
	switch {
	case a.is == typeInteger && b.is == typeInteger && (b.number != 0 || !f.divides):
		return integerOperand(f.integers(a.number, b.number))
	case a.is == typeFloat && b.is == typeFloat:
		return floatOperand(f.floats(a.float(), b.float()))
	}
	return unknown
}

// convert builds a function of one argument of type from. Unknown stays unknown.
//
// f is also called once at compile time, with a zero operand, to learn its result type.
func convert(from dataType, f func(operand) operand) function {
	return func(c *compiler, a *arguments) expression {
		e := c.next(a, from)
		return expression{f(operand{is: from}).is, func(s *scope) operand {
			o := e.eval(s)
			if o.is != from {
				return unknown
			}
			return f(o)
		}}
	}
}

func absolute(c *compiler, a *arguments) expression {
	e := c.next(a, typeUnknown)
	if e.is != typeInteger && e.is != typeFloat && e.is != typeUnknown {
		return c.wrong()
	}
	return expression{e.is, func(s *scope) operand {
		o := e.eval(s)
		switch {
		case o.is == typeFloat:
			return floatOperand(math.Abs(o.float()))
		case o.is == typeInteger && o.number < 0:
			return integerOperand(-o.number)
		}
		return o
	}}
}

// firstBit builds a scan of an integer for a 0 or 1 bit. ofOnes locates the leftmost or rightmost
// set bit, with the most significant bit at position 0; to find a zero, the integer is inverted
// first. The result is -1 if there is no such bit.
func firstBit(ofOnes func(uint64) int) function {
	return func(c *compiler, a *arguments) expression {
		e, wanted := c.next(a, typeInteger), c.next(a, typeBool)
		return expression{typeInteger, func(s *scope) operand {
			o, one := e.eval(s), wanted.eval(s)
			if o.is != typeInteger || one.is != typeBool {
				return unknown
			}
			n := uint64(o.number)
			if !one.isTrue() {
				n = ^n
			}
			if n == 0 {
				return integerOperand(-1)
			}
			return integerOperand(int64(ofOnes(n)))
		}}
	}
}
