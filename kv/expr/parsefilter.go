package expr

import (
	"cmp"
	"slices"
)

// ParseFilter parses a filter. Each ? is replaced with the next element of args. A string or []byte becomes a
// string, and any other value is converted with encoding/json. An error at a specific position is a
// *SyntaxError. Empty text is an error.
//
//	filter  = all { "or" all }
//	all     = term { "and" term }
//	term    = { "not" } ( "(" filter ")" | test )
//	test    = subject ( "=" | "!=" | "<" | "<=" | ">" | ">=" ) operand
//	        | subject [ "not" ] "between" operand "and" operand
//	        | subject [ "not" ] "in" ( "(" [ value { "," value } ] ")" | "?" )
//	        | subject [ "not" ] ( "like" | "ilike" ) value
//	        | subject "is" [ "not" ] "null"
//	        | "exists" "(" subject ")"
//	        | ( "begins_with" | "ends_with" | "contains" ) "(" subject "," operand ")"
//	subject = path | ( "size" | "nocase" ) "(" path ")" | "time" "(" path [ "," unit ] ")"
//	operand = value | path that starts with "$"
//
// "a != null" means "a is not null", except under "not" and for a path with [*]. Comparisons with timestamps
// compare instants; pass the result through Filter.At before sending it to a cluster.
func ParseFilter(text string, args ...any) (*Filter, error) {
	p := newParser(text, args)
	return p.filter()
}

func (p *parser) filter() (*Filter, error) {
	top := p.joined(opOr, 0)
	if err := p.finish(`"and", "or" or the end`); err != nil {
		return nil, err
	}
	return p.parameterSteps.mark(newFilter(top, encodeFilter(&top)))
}

// joined parses one or more operands separated by the operator o. depth is the current nesting depth of
// parentheses.
func (p *parser) joined(o op, depth int) node {
	var parts []node
	for {
		var part node
		if o == opOr {
			part = p.joined(opAnd, depth)
		} else {
			part = p.term(depth)
		}
		more := p.keyword(opNames[o])
		if !more && parts == nil {
			return part
		}
		if parts = append(parts, part); !more {
			return node{op: o, parts: parts}
		}
	}
}

func (p *parser) term(depth int) (n node) {
	negated := false
	for p.keyword("not") {
		negated = !negated
	}
	outer := p.negated
	p.negated = outer != negated
	called := slices.Index(opNames[:opBetween], p.called())
	switch {
	case p.peek() == '(' && depth == MaxTerms:
		p.failAt(p.pos, "parentheses can be nested at most %d deep", MaxTerms)
	case p.symbol("("):
		n = p.joined(opOr, depth+1)
		p.need(")")
	case called >= int(opExists):
		n = p.call(op(called))
	default:
		n = p.comparison(p.subject())
	}
	p.negated, n.negated = outer, n.negated != negated
	return n
}

// call parses a test that is written as a function call.
func (p *parser) call(o op) node {
	p.enterCall()
	start := p.pos
	n := node{op: o, path: p.subject()}
	if o == opExists {
		p.checkAt(start, p.tally.admit(&n))
	} else {
		p.need(",")
		n = p.against(n)
	}
	p.need(")")
	return n
}

// comparisons lists the comparison operators, with the longer symbols first so that they match before their
// prefixes.
var comparisons = []struct {
	symbol  string
	op      op
	negated bool
}{
	{"==", opEqual, false}, {"!=", opEqual, true}, {"<>", opEqual, true}, {"<=", opLessOrEqual, false}, {">=", opGreaterOrEqual, false},
	{"=", opEqual, false}, {"<", opLess, false}, {">", opGreater, false},
}

func (p *parser) comparison(left path) node {
	for _, c := range comparisons {
		if p.symbol(c.symbol) {
			start := p.pos
			n := p.against(node{op: c.op, negated: c.negated, path: left})
			if n.differsFromNull() && !p.negated { // under "not", this reading would select more records
				n = p.orMissing(start, n)
				n.unequalToNull = true
			}
			return n
		}
	}
	if p.keyword("is") {
		return p.isNull(left)
	}
	var n node
	negated := p.keyword("not")
	switch {
	case p.keyword("between"):
		n = p.between(left)
	case p.keyword("in"):
		start := p.pos
		n = p.test(start, opIn, left, p.list()...)
	case p.keyword("like"):
		n = p.like(left)
	case left.function != functionSize && !left.isTime() && p.keyword("ilike"):
		left.function = functionNoCase
		n = p.like(left)
	default:
		p.expected(`=, !=, <, <=, >, >=, "between" or "in"`)
	}
	n.negated = negated
	return n
}

// test builds a test against constants, and reports any error in it at the given offset.
func (p *parser) test(offset int, o op, left path, constants ...constant) node {
	for i := range constants {
		constants[i] = left.operand(constants[i])
	}
	slices.SortStableFunc(constants, compareConstants)
	n := node{op: o, path: left, constants: constants}
	n.compareInstants()
	p.checkAt(offset, cmp.Or(p.tally.admit(&n), n.checkRounded()))
	return n
}

func (p *parser) between(left path) node {
	low := p.against(node{op: opGreaterOrEqual, path: left})
	if !p.keyword("and") {
		p.expected(`"and"`)
	}
	high := p.against(node{op: opLessOrEqual, path: left})
	if p.err != nil || left.wildcards() == 0 {
		return node{op: opAnd, parts: []node{low, high}}
	}
	p.tally.tests-- // the two tests are merged into one
	from, to := low.constants[0], high.constants[0]
	n := node{op: opBetween, path: left, constants: []constant{from, to}}
	timed := n.compareInstants()
	if from.kind != to.kind || (!timed && compareConstants(from, to) > 0) {
		return node{op: opIn, path: left} // an empty range matches nothing
	}
	return n
}

// against parses the right-hand operand of a test. A path on the right must start with its root, such as
// $value. Otherwise a string with missing quotes would be parsed as a path, and would silently match nothing.
func (p *parser) against(n node) node {
	start := p.pos
	switch word := p.word(); {
	case p.peek() == '$':
		n.other = new(p.path())
		if n.readsExpiry() && n.path.function == noFunction { // compare instants, whatever the other side's zone
			n.path.function = functionTime
		}
	case p.called() != "":
		p.failAt(start, "a function is only allowed on the left side of a comparison; nocase(a) = b ignores case on both sides")
	case word != "" && !isReserved(word):
		p.failAt(start, "write %.40q for a string, or $value.%.40s for a member", word, word)
	default:
		n.constants = []constant{n.path.operand(p.constant())}
		n.compareInstants()
	}
	p.checkAt(start, cmp.Or(p.tally.admit(&n), n.checkRounded()))
	return n
}

// list parses the values after "in". It stops as soon as the list exceeds MaxValues.
func (p *parser) list() (list []constant) {
	if p.peek() == '?' {
		return nextParameter(p, constantsOf)
	}
	p.need("(")
	for more := p.peek() != ')'; more; more = p.symbol(",") {
		if list = append(list, p.constant()); len(list) > MaxValues {
			return list
		}
	}
	p.need(")")
	return list
}
