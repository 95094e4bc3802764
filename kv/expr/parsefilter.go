package expr

import (
	"slices"
	"strings"
)

// ParseFilter parses a filter. Each ? is replaced with the next element of args. A string or []byte becomes a
// string, and any other value is converted with encoding/json. An error at a specific position is a
// *SyntaxError. Empty text is an error.
//
//	filter    = all { "or" all }
//	all       = condition { "and" condition }
//	condition = { "not" } ( "(" filter ")" | test )
//	test      = term ( "=" | "!=" | "<" | "<=" | ">" | ">=" ) term
//	          | term [ "not" ] "between" term "and" term
//	          | term [ "not" ] "in" ( "(" [ term { "," term } ] ")" | "?" )
//	          | term [ "not" ] ( "like" | "ilike" ) value
//	          | term "is" [ "not" ] ( "null" | "true" | "false" )
//	          | "exists" "(" term ")"
//	          | ( "begins_with" | "ends_with" | "contains" ) "(" term "," term ")"
//	          | term, which means term = true
//
// See termParser for terms. "a != null" means "a is not null", except for a path with [*]. If the filter uses now(),
// pass it through Filter.At before a read.
func ParseFilter(text string, args ...any) (*Filter, error) {
	p := newParser(text, args)
	return p.filter()
}

func (p *parser) filter() (*Filter, error) {
	top := p.joined(opOr, 0)
	if err := p.finish(`"and", "or" or the end`); err != nil {
		return nil, err
	}
	f, err := p.parameterSteps.mark(newFilter(top, encodeFilter(&top)))
	if err == nil {
		f.quotes = p.quotes
	}
	return f, err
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
			part = p.condition(depth)
		}
		more := p.keyword(opNames[o])
		if !more && parts == nil {
			return part
		}
		if parts = append(parts, part); !more {
			return joined(o, parts...)
		}
	}
}

func (p *parser) condition(depth int) (n node) {
	negated := false
	for p.keyword("not") {
		negated = !negated
	}
	called := slices.Index(opNames[:opBetween], p.called())
	switch {
	case p.peek() == '(' && depth == MaxTerms:
		p.failAt(p.pos, "parentheses can be nested at most %d deep", MaxTerms)
		n = joined(opAnd)
	case p.peek() == '(' && !p.enclosesTerm():
		p.need("(")
		n = p.joined(opOr, depth+1)
		p.need(")")
	case called >= int(opExists):
		n = p.call(op(called))
	default:
		n = p.comparison(p.subject())
	}
	n.negated = n.negated != negated
	return n
}

// enclosesTerm reports whether the parentheses that begin here are part of a term, as in "(a + b) * 2 > c". They are if an
// operator follows them.
func (p *parser) enclosesTerm() bool {
	depth := 0
	for i, c := range unquoted(p.text[p.pos:]) {
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth == 0 {
			next := *p
			next.advance(i + 1)
			return next.atOperator()
		}
	}
	return false
}

func (p *parser) atEndOfTest() bool {
	next := *p
	return p.pos == len(p.text) || p.peek() == ')' || slices.ContainsFunc([]string{"and", "or", "then"}, next.keyword)
}

// atOperator reports whether the next token can follow a term within a test.
func (p *parser) atOperator() bool {
	next := *p
	return strings.IndexByte("=!<>+-*/%|:", p.peek()) >= 0 ||
		slices.ContainsFunc([]string{"not", "between", "in", "like", "ilike", "is"}, next.keyword)
}

// call parses a test that is written as a function call.
func (p *parser) call(o op) node {
	p.enterCall()
	left := p.subject()
	var n node
	if o == opExists {
		n = p.test(left.start, o, left.term)
	} else {
		p.need(",")
		n = p.against(o, left)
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

func (p *parser) comparison(left written) node {
	if p.comparesDuration() {
		left = (&termParser{parser: p}).asDifference(left)
	}
	for _, c := range comparisons {
		if !p.symbol(c.symbol) {
			continue
		}
		right := p.operand(left)
		p.noteQuoted(left.path, left.start, right, c.op == opEqual && !c.negated, false)
		if c.negated && left.depth == 0 && right.tag == tagConstant && right.literal.isNull() {
			n := p.nullTest(right.start, left.term, true)
			n.unequalToNull = n.op.joins()
			return n
		}
		n := p.test(right.start, c.op, left.term, right.term)
		n.negated = c.negated
		return n
	}
	if p.keyword("is") {
		return p.is(left.term)
	}
	if p.atEndOfTest() && left.mayBeBoolean() {
		return p.test(left.start, opEqual, left.term, jsonTerm([]byte(words[kindTrue])))
	}
	var n node
	negated := p.keyword("not")
	switch {
	case p.keyword("between"):
		n = p.between(left)
	case p.keyword("in"):
		start := p.pos
		n = p.test(start, opIn, left.term, p.list(left)...)
	case p.keyword("like"):
		n = p.like(left.term)
	case left.gives() != aNumber && !left.isTime() && p.keyword("ilike"):
		n = p.like(left.caseless())
	default:
		p.expected(`=, !=, <, <=, >, >=, "between" or "in"`)
		n = joined(opAnd)
	}
	n.negated = negated
	return n
}

// comparesDuration reports whether the next tokens are an operator that orders and a duration.
func (p *parser) comparesDuration() bool {
	next := *p
	if !next.symbol("<") && !next.symbol(">") {
		return false
	}
	next.symbol("=")
	return next.atDuration()
}

func (t *term) mayBeBoolean() bool {
	return (len(t.path.steps) > 0 && t.path.function == noFunction) || ((t.tag == tagDefault || t.tag == tagIf) && t.gives() == anyValue)
}

// test builds a test, and reports any error in it at the given offset.
func (p *parser) test(offset int, o op, subject term, operands ...term) node {
	fold := func(t term) term {
		for _, operand := range t.operands {
			if operand.tag == tagConstant && operand.literal.isNull() && t.branches() == nil {
				p.failAt(offset, "an operand is null, so the term has no value")
			}
		}
		t, fault := t.folded()
		if (t.tag == tagDivide || t.tag == tagRemainder) && t.operands[1].isZero() {
			fault = ZeroDivisor
		}
		if fault != NoFault {
			p.failAt(offset, "%v", fault)
		}
		return t
	}
	for i := range operands {
		operands[i] = operands[i].mapped(fold)
	}
	n := newTest(o, subject.mapped(fold), operands)
	p.checkAt(offset, p.tally.admit(&n))
	p.checkAt(offset, n.checkWritten())
	return n
}

// against parses the right side of a test.
func (p *parser) against(o op, left written) node {
	right := p.operand(left)
	return p.test(right.start, o, left.term, right.term)
}

func (p *parser) between(left written) node {
	low := p.operand(left)
	p.noteQuoted(left.path, left.start, low, false, false)
	p.needKeyword("and")
	high := p.operand(left)
	if left.mapped(sampleNow.at).depth > 0 { // one element must satisfy both bounds
		return p.test(low.start, opBetween, left.term, low.term, high.term)
	}
	return joined(opAnd,
		p.test(low.start, opGreaterOrEqual, left.term, low.term), p.test(high.start, opLessOrEqual, left.term, high.term))
}

// operand parses a term on the right side of a test. A lone path there must start with its root, such as $value.
// Otherwise a string with missing quotes would be parsed as a path, and would silently match nothing.
func (p *parser) operand(left written) written {
	t := termParser{parser: p, side: testSide, subject: left.path.steps, seconds: left.difference}
	w := t.term()
	t.checkQuotes(w)
	switch {
	case w.bare:
		p.failAt(w.start, "write %.40q for a string, or $value.%.40[1]s for a member", t.textOf(w))
	case w.duration && !w.difference && !left.difference:
		p.failAt(w.start, strayDuration)
	}
	return w
}

// list parses the terms after "in". It stops as soon as the list exceeds MaxValues.
func (p *parser) list(left written) (list []term) {
	if p.peek() == '?' {
		p.field = left.path.steps
		for _, c := range nextParameter(p, constantsOf) {
			list = append(list, c.term())
		}
		return list
	}
	p.need("(")
	for more := p.peek() != ')'; more; more = p.symbol(",") {
		if list = append(list, p.operand(left).term); len(list) > MaxValues {
			return list
		}
	}
	p.need(")")
	return list
}
