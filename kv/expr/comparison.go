package expr

import (
	"errors"
	"fmt"
	"iter"
	"slices"
)

// This file builds and validates the tests of a filter.

// newTest returns a test in the form that is fastest to evaluate, and that an index can serve. It retains operands.
func newTest(o op, subject term, operands []term) node {
	if subject.tag == tagConstant && len(operands) == 1 && (o == opEqual || o.orders()) {
		subject, operands[0] = operands[0], subject
		o = mirrored[o]
	}
	n := node{op: o, subject: subject}
	if slices.ContainsFunc(operands, func(t term) bool { return t.tag != tagConstant }) {
		n.others = operands
		n.harmonise()
		return n
	}
	for i := range operands {
		n.constants = append(n.constants, subject.converted(operands[i].literal.constant()))
	}
	if o != opBetween {
		slices.SortStableFunc(n.constants, compareConstants)
	}
	n.findTimes()
	if c := n.constants; o == opBetween && (c[0].kind != c[1].kind || (!n.timed() && compareConstants(c[0], c[1]) > 0)) {
		return node{op: opIn, subject: subject} // an empty range matches nothing
	}
	return n
}

var mirrored = [endOfOps]op{
	opEqual:          opEqual,
	opLess:           opGreater,
	opLessOrEqual:    opGreaterOrEqual,
	opGreater:        opLess,
	opGreaterOrEqual: opLessOrEqual,
}

func compareConstants(a, b constant) int { return compare(a.value, b.value) }

// harmonise applies nocase to both sides of a test if one has it, and the time function of a path to the paths that it is
// compared with.
func (n *node) harmonise() {
	s := &n.subject
	if s.tag == tagPath && s.path.function == noFunction &&
		(s.isExpiry() || slices.ContainsFunc(n.others, func(t term) bool { return t.isExpiry() })) {
		s.path.function = functionTime
	}
	if slices.ContainsFunc(n.others, func(t term) bool { return t.outermost() == functionNoCase }) {
		*s = s.caseless()
	}
	for i := range n.others {
		switch other := &n.others[i]; {
		case s.outermost() == functionNoCase:
			*other = other.caseless()
			*other, _ = other.folded() // nocase has no faults
		case other.tag == tagPath && other.path.function == noFunction:
			other.path.function = s.path.impliedFunction()
		}
	}
}

// caseless returns nocase(t).
func (t *term) caseless() term {
	if t.outermost() == functionNoCase {
		return *t
	}
	return applied(functionNoCase, *t)
}

// impliedFunction returns the function that a comparison with p applies to a plain path on the right side.
func (p *path) impliedFunction() function {
	if p.function == functionSize {
		return noFunction
	}
	return p.function
}

// terms yields the subject of a test and its operands, unless those are all constants.
func (n *node) terms() iter.Seq[*term] {
	return func(yield func(*term) bool) {
		more := !n.op.joins() && yield(&n.subject)
		for i := 0; more && i < len(n.others); i++ {
			more = yield(&n.others[i])
		}
	}
}

// hasTerm reports whether any node in the terms of a test satisfies the predicate.
func (n *node) hasTerm(satisfies func(*term) bool) bool {
	for t := range n.terms() {
		if t.has(satisfies) {
			return true
		}
	}
	return false
}

// computes reports whether a test does more than compare a path with constants.
func (n *node) computes() bool { return n.subject.tag != tagPath || n.others != nil }

// comparesPaths reports whether a test compares two paths without [*], of which the second needs no function of its own.
func (n *node) comparesPaths() bool {
	if n.subject.tag != tagPath || len(n.others) != 1 || n.op == opIn {
		return false
	}
	other := &n.others[0]
	return other.tag == tagPath && n.subject.depth+other.depth == 0 &&
		other.path.function == n.subject.path.impliedFunction()
}

// array returns the innermost array of the terms. The test is true if it is true for one element.
func (n *node) array() (innermost []step) {
	for t := range n.terms() {
		if len(t.array) > len(innermost) {
			innermost = t.array
		}
	}
	return innermost
}

func (n *node) readsClock() bool { return n.hasTerm((*term).isNow) }

// withTerms returns a test in which change has replaced every node of the terms.
func (n *node) withTerms(change func(term) term) node {
	return n.withSides(n.subject.mapped(change), mappedTerms(n.others, change))
}

// withSides returns a test with other terms, and the same constants. It retains operands.
func (n *node) withSides(subject term, operands []term) node {
	for i := range n.constants {
		operands = append(operands, n.constants[i].term())
	}
	out := newTest(n.op, subject, operands)
	out.negated = n.negated
	return out
}

// at returns a test with the given time in place of now().
func (n *node) at(now instant) node {
	if !n.readsClock() {
		return *n
	}
	return n.withTerms(now.at)
}

// tally counts the tests, constants and nodes of an expression, to enforce the limits.
type tally struct {
	tests, values int
	nodes         nodeCount
}

// admit validates a test and counts it against the limits. Both the parser and the decoder use it.
func (t *tally) admit(n *node) error {
	if t.tests++; t.tests > MaxTerms {
		return fmt.Errorf("a filter can have at most %d tests", MaxTerms)
	}
	if t.values += len(n.constants) + max(len(n.others)-1, 0); t.values > MaxValues {
		return fmt.Errorf("a filter can have at most %d values", MaxValues)
	}
	for operand := range n.terms() {
		if err := t.nodes.admit(operand); err != nil {
			return err
		}
	}
	return n.check()
}

func (t *tally) admitAll(n *node) error {
	if !n.op.joins() {
		return t.admit(n)
	}
	for i := range n.parts {
		if err := t.admitAll(&n.parts[i]); err != nil {
			return err
		}
	}
	return nil
}

// check validates a test.
func (n *node) check() error {
	subject, array := &n.subject, n.array()
	if n.op == opLike && (len(n.constants) != 1 || len(n.constants[0].data) > maxPattern) {
		return fmt.Errorf("a pattern with _, or with %% in the middle, can have at most %d bytes", maxPattern)
	}
	for t := range n.terms() {
		switch {
		case !isOuter(t.array, array):
			return errArrays
		case t.tag == tagConstant && !t.literal.isJSON():
			return errNotUTF8
		case n.op == opContains && t.depth > subject.depth:
			return errors.New("contains cannot search one value for each element of an array")
		case n.comparesPaths() && t.path.isExpiry() && !subject.path.function.isTime():
			return errors.New("$expires can only be compared with a time")
		case !n.comparesPaths() && (t.gives() == aNumber && subject.isTime() || t.isTime() && subject.gives() == aNumber):
			return errNoTime
		}
	}
	if subject.isTime() {
		if err := n.checkTimeSubject(); err != nil {
			return err
		}
	}
	for _, c := range n.constants {
		if err := n.checkConstant(c); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) checkConstant(c constant) error {
	subject := &n.subject
	switch isNumber := subject.gives() == aNumber; {
	case !c.kind.scalar():
		return errors.New("arrays and objects cannot be compared; test their elements or members")
	case c.kind != kindNumber && subject.outermost() == functionSize:
		return errors.New("a size can only be compared with a number")
	case c.kind != kindNumber && isNumber:
		return errors.New("this term is a number, and can only be compared with a number")
	case c.kind != kindText && subject.gives() == aText:
		return errors.New("this term is a string, and can only be compared with a string")
	case c.kind != kindText && subject.path.isKey() && !isNumber && !subject.isTime():
		return errors.New("a key can only be compared with a string")
	case c.kind != kindText && n.op.searches() && (n.op != opContains || subject.path.whole()):
		return fmt.Errorf("%s needs a string here", opNames[n.op])
	case n.op.ranges() && !c.kind.ordered():
		return errors.New("only numbers and strings can be compared by order")
	case c.kind == kindNumber && !c.inRange():
		return errNumberRange
	case n.isGeneral() && !new(result{value: c.value}).isJSON():
		return errNotUTF8
	}
	return nil
}

// sampleNow stands for now() while a test is checked. It is not the start of any bucket.
var sampleNow = instant{unixEpoch + 2e9, 1}

// checkWritten rejects a valid test that is almost certainly a mistake. Only the parser uses it.
func (n *node) checkWritten() error {
	if !n.hasTerm((*term).readsRecord) {
		return errors.New(`a test needs a field, such as status or $value["first name"]; exists($value) is always true`)
	}
	fixed := n.at(sampleNow)
	if n.readsClock() {
		if err := fixed.check(); err != nil {
			return err
		}
	}
	return fixed.checkRounded()
}
