package expr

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
	// Operands holds the JSON of the test's non-null values. It is only set if the field must have the same
	// type as those values to match.
	Operands [][]byte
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
	if n.op.joins() {
		return terms
	}
	term := Term{
		Path: string(n.path.appendPlace(nil)), Negated: negated, IfMissing: negated != (n.op == opNull),
		Comparisons: n.comparisons(), Operands: n.typedOperands(),
	}
	terms = append(terms, term)
	if n.other != nil {
		term.Path = string(n.other.appendPlace(nil))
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
		if c.kind == kindText && n.path.function == noFunction && (o == opEqual || o.orders()) {
			all = append(all, Comparison{opNames[o], string(c.data)})
		}
	}
	return all
}

func (n *node) typedOperands() (all [][]byte) {
	if n.op == opContains || n.path.function != noFunction {
		return nil
	}
	for _, c := range n.constants {
		switch {
		case c.kind == kindText:
			all = append(all, Value{v: c.value}.JSON())
		case c.kind != kindNull:
			all = append(all, c.source)
		}
	}
	return all
}

// Targets returns the canonical text of each path that the update changes.
func (u *Update) Targets() (paths []string) {
	for i := range u.actions {
		paths = append(paths, string(u.actions[i].path.appendPlace(nil)))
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
