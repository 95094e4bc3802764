package expr

import "slices"

// A term of tagIf is "case when CONDITION then A else B end". Its operands are the terms of the condition's tests, from left
// to right, and then A and B. The condition is thus evaluated for the same element of an array as the rest of the term.

func conditional(condition node, then, otherwise term) term {
	t := leaf(tagIf)
	t.condition = &condition
	var operands []term
	condition.hasTest(func(test *node) bool {
		operands = append(append(operands, test.subject), test.others...)
		return false
	})
	return t.withOperands(append(operands, then, otherwise))
}

// withCondition implements term.with for tagIf.
func (t *term) withCondition(operands []term) term {
	condition := t.condition.withTests(func(test *node) node {
		subject, others := operands[0], slices.Clone(operands[1:1+len(test.others)])
		operands = operands[1+len(others):]
		return test.withSides(subject, others)
	})
	return conditional(condition, operands[0], operands[1])
}

// branches returns the operands from which t takes its result unchanged.
func (t *term) branches() []term {
	if t.tag != tagIf && !t.tag.chooses() {
		return nil
	}
	return t.operands[len(t.operands)-2:]
}

// branch evaluates a term of tagIf.
func (e *evaluator) branch(t *term, at int32) *result {
	// As in a filter, a term of the condition that cannot be computed is missing.
	writes, fault, culprit := e.writes, e.fault, e.culprit
	e.writes = false
	at++
	holds := e.holds(t.condition, &at)
	e.writes, e.fault, e.culprit = writes, fault, culprit
	branches := t.branches()
	if holds {
		return e.value(&branches[0], at)
	}
	return e.value(&branches[1], at+branches[0].size)
}

// holds evaluates a condition whose slots begin at *at, and moves *at past them.
func (e *evaluator) holds(n *node, at *int32) bool {
	if !n.op.joins() {
		first := *at
		*at += n.slots()
		depth := n.subject.depth
		for i := range n.others {
			depth = max(depth, n.others[i].depth)
		}
		s, stamp := &e.slots[first], e.frames[depth].stamp
		if s.tested != stamp { // a test outside the innermost array is made once for all its elements
			var m matcher
			s.holds, s.tested = m.holdsIn(n, e, first), stamp
		}
		return s.holds != n.negated
	}
	held := 0
	for i := range n.parts {
		if e.holds(&n.parts[i], at) {
			held++
		}
	}
	return (held == len(n.parts) || (held > 0 && n.op == opOr)) != n.negated
}

// appendCase appends the text of a term of tagIf, without the words "case" and "end".
func (t *term) appendCase(dst []byte, masked bool) []byte {
	branches := t.branches()
	dst = t.condition.appendText(append(dst, " when "...), false, masked)
	dst = branches[0].appendText(append(dst, " then "...), masked)
	if branches[1].tag == tagIf {
		return branches[1].appendCase(dst, masked)
	}
	return branches[1].appendText(append(dst, " else "...), masked)
}

// atCase reports whether the next word begins a conditional term, and is not the name of a field.
func (p *termParser) atCase() bool {
	next := *p.parser
	if !next.keyword("case") {
		return false
	}
	for i := range unquoted(next.text[next.pos:min(len(next.text), next.pos+maxPatternText)]) {
		rest := next
		rest.advance(i)
		if (i == 0 || leadingName(rest.text[next.pos+i-1:]) == "") && rest.keyword("when") {
			return i == 0 || next.peek() == '$' || next.peek() == '"' || (next.word() != "" && !next.atOperator())
		}
	}
	return false
}

// caseTerm parses "case [term] when ... then ... [else ...] end".
func (p *termParser) caseTerm() term {
	p.keyword("case")
	var subject *written
	if !p.keyword("when") {
		subject = new(p.parser.subject())
		p.needKeyword("when")
	}
	return p.whens(subject)
}

// whens parses the rest of a conditional term, after the word "when".
func (p *termParser) whens(subject *written) term {
	start := p.pos
	var condition node
	if subject == nil {
		condition = p.joined(opOr, 0)
	} else {
		condition = p.against(opEqual, *subject)
	}
	p.needKeyword("then")
	then, otherwise := p.fallback().term, nullTerm()
	if p.keyword("when") {
		otherwise = p.whens(subject)
	} else {
		if p.keyword("else") {
			otherwise = p.fallback().term
		}
		p.needKeyword("end")
	}
	return p.checked(start, conditional(condition, then, otherwise))
}

func nullTerm() term { return jsonTerm([]byte(words[kindNull])) }
