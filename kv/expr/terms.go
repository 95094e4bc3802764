package expr

// Term describes one test of a filter, for tools that look for mistakes in it.
type Term struct {
	// Path is the field that is tested, in its canonical spelling and without a function.
	Path string
	// Negated says that the test stands under an odd number of negations.
	Negated bool
	// IfMissing says that a missing field satisfies the test, with its negations.
	IfMissing bool
	// Comparisons are the test's comparisons of the plain field with texts.
	Comparisons []Comparison
	// Operands have the JSON of the test's values, other than null, if the field must have their type to match.
	Operands [][]byte
}

// Comparison is one of the operators =, <, <=, > and >=, with the text on its right.
type Comparison struct{ Operator, Text string }

// Terms lists the tests of the filter. A test of two paths has a term for each.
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

// Targets returns the canonical spelling of each path that the update changes.
func (u *Update) Targets() (paths []string) {
	for i := range u.actions {
		paths = append(paths, string(u.actions[i].path.appendPlace(nil)))
	}
	return paths
}

// MemberPath returns the canonical spelling of a member of the value at a path.
func MemberPath(parent, name string) string {
	member := path{steps: []step{{name, byName}}}
	if parent == rootNames[rootValue] {
		return string(member.appendPlace(nil))
	}
	return string(appendSteps([]byte(parent), member.steps))
}
