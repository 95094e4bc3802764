package expr

import (
	"fmt"
	"slices"
)

// Term describes one test of a filter, for tools that check filters for likely mistakes.
type Term struct {
	// Path is the canonical path of the tested field, without any function.
	Path string
	// Negated is true if the test is inside an odd number of negations.
	Negated bool
	// IfMissing is true if a missing field satisfies the test, taking its negations into account.
	IfMissing bool
	// Comparisons lists the test's comparisons of the field with strings. It is empty if a function is applied
	// to the field.
	Comparisons []Comparison
	// Presence is true if the test only asks whether the field exists.
	Presence bool
	// Suitable is the text of a filter. In a row that matches it, the test has a value of a suitable type.
	Suitable string
}

// Comparison is an operator (=, <, <=, > or >=) and its right-hand string operand.
type Comparison struct{ Operator, Text string }

// Terms returns the tests of the filter. A test that compares two paths produces one term per path.
func (f *Filter) Terms() []Term {
	if f == nil {
		return nil
	}
	return f.top.appendTerms(nil, false)
}

func (n *node) appendTerms(terms []Term, negated bool) []Term {
	negated = negated != n.negated
	for i := range n.parts {
		terms = n.parts[i].appendTerms(terms, negated)
	}
	if n.op.joins() || n.isGeneral() {
		return terms
	}
	term := Term{
		Path: string(n.subject.path.appendPlace(nil)), Negated: negated, IfMissing: negated != (n.op == opNull),
		Comparisons: n.comparisons(), Presence: n.testsPresence(), Suitable: n.suitableText(),
	}
	terms = append(terms, term)
	if n.others != nil {
		term.Path = string(n.others[0].path.appendPlace(nil))
		terms = append(terms, term)
	}
	return terms
}

func (n *node) comparisons() (all []Comparison) {
	for i, c := range n.constants {
		o := n.op
		switch o {
		case opIn:
			o = opEqual
		case opBetween:
			o = [...]op{opGreaterOrEqual, opLessOrEqual}[i]
		}
		if c.kind == kindText && n.subject.path.function == noFunction && !n.subject.path.isExpiry() && (o == opEqual || o.orders()) {
			all = append(all, Comparison{opNames[o], string(c.data)})
		}
	}
	return all
}

func (n *node) testsPresence() bool { return n.op == opExists || n.op.testsNull() }

func (n *node) suitableText() string {
	subject := n.subject.path.appendText(nil)
	switch {
	case n.others != nil:
		return fmt.Sprintf("(%s >= %s or %[1]s < %[2]s)", subject, n.others[0].path.appendWithRoot(nil))
	case n.subject.path.isTime():
		return fmt.Sprintf("exists(%s)", subject)
	case len(n.constants) > 0 && n.constants[0].kind == kindText:
		return fmt.Sprintf(`%s >= ""`, subject)
	case n.op == opContains: // no test tells whether a value is an array
		return fmt.Sprintf("%s in ()", subject)
	case len(n.constants) == 0 || n.constants[0].kind == kindNull:
		return fmt.Sprintf("exists(%s)", subject)
	case n.constants[0].kind == kindNumber:
		return fmt.Sprintf("(%s >= 0 or %[1]s < 0)", subject)
	}
	return fmt.Sprintf("%s in (true, false)", subject)
}

// Outcome is the result of one test in one row.
type Outcome struct {
	// Term is the position of the test in Filter.Terms.
	Term int
	// Holds is the result, with all negations applied.
	Holds bool
	// Missing is true if the row lacks the field. OtherType is true if the field has a type that the test cannot
	// compare with any of its operands.
	Missing, OtherType bool
}

// MatchWith is like Match, but uses the result of the callback in place of each test's Outcome.Holds.
func (f *Filter) MatchWith(r Row, result func(Outcome) bool) bool {
	e := examiner{row: r, result: result}
	if isJSON(r.Value, MaxNesting) {
		e.doc = r.Value
	}
	return f == nil || e.holds(&f.top, false)
}

type examiner struct {
	matcher
	row    Row
	doc    []byte
	terms  int // the number of terms visited so far
	result func(Outcome) bool
}

// holds visits every test, so that the count of terms stays in step with Filter.Terms.
func (e *examiner) holds(n *node, negated bool) bool {
	negated = negated != n.negated
	if !n.op.joins() && n.isGeneral() {
		return e.test(n, &e.row, e.doc) != negated
	}
	if !n.op.joins() {
		o := e.examine(n)
		o.Holds = e.test(n, &e.row, e.doc) != negated
		return e.result(o)
	}
	held := 0
	for i := range n.parts {
		if e.holds(&n.parts[i], negated) {
			held++
		}
	}
	if oneSuffices := (n.op == opOr) != negated; oneSuffices {
		return held > 0
	}
	return held == len(n.parts)
}

func (e *examiner) examine(n *node) Outcome {
	o := Outcome{Term: e.terms, Missing: true}
	e.terms++
	operands := n.constants
	if n.others != nil {
		e.terms++
		other := n.others[0].path.read(&e.row, e.doc, nil)
		if other.kind == kindMissing {
			return Outcome{Term: o.Term + 1, Missing: true}
		}
		operands = []constant{{value: other}}
	}
	isUnsuitable := func(v value) bool {
		o.Missing = o.Missing && v.kind == kindMissing
		o.OtherType = !o.Missing && !n.suits(v, operands)
		return o.Missing || o.OtherType
	}
	if n.subject.path.wildcards() == 0 {
		isUnsuitable(n.subject.path.read(&e.row, e.doc, nil))
	} else if n.subject.path.each(false, e.doc, nil, isUnsuitable) && e.hasEmptyArray(&n.subject.path) {
		return Outcome{Term: o.Term}
	}
	return o
}

// hasEmptyArray reports whether one of the arrays that p passes through with [*] is empty.
func (e *examiner) hasEmptyArray(p *path) bool {
	hasElements := func(start, limit int) bool {
		_, more := firstElement(e.doc[:limit], start)
		return more || at(e.doc, start) != '['
	}
	for i, s := range p.steps {
		if s.index == anyIndex && !eachStart(e.doc, skipSpace(e.doc, 0), p.steps[:i], hasElements) {
			return true
		}
	}
	return false
}

// suits reports whether the test can compare v with one of the operands. Any value can be compared with null.
func (n *node) suits(v value, operands []constant) bool {
	if n.op == opContains && v.kind == kindArray {
		return true
	}
	isBoolean := func(v value) bool { return v.as(kindTrue).kind == kindTrue || v.as(kindFalse).kind == kindFalse }
	return len(operands) == 0 || slices.ContainsFunc(operands, func(c constant) bool {
		if n.op == opContains && c.kind != kindText {
			return false
		}
		isNull := c.kind == kindNull && n.others == nil
		return isNull || c.as(v.kind).kind == v.as(c.kind).kind || (isBoolean(c.value) && isBoolean(v))
	})
}

// Targets returns the canonical text of each field that the update changes.
func (u *Update) Targets() (paths []string) {
	for i := range u.actions {
		if target := &u.actions[i].path; !target.isExpiry() {
			paths = append(paths, string(target.appendPlace(nil)))
		}
	}
	return paths
}

// MemberPath appends an object member's name to the given parent path, and returns the resulting path in
// canonical form.
func MemberPath(parent, name string) string {
	member := path{steps: []step{{name, byName}}}
	if parent == rootNames[rootValue] {
		return string(member.appendPlace(nil))
	}
	return string(appendSteps([]byte(parent), member.steps))
}
