package expr

import "slices"

// StepSet is a bit set of step positions in a path. Bit 0 is the first step, and there are MaxSteps bits.
type StepSet uint32

// mark records s as the ParameterSteps of the newly created filter f, if err is nil. It returns f and err.
func (s StepSet) mark(f *Filter, err error) (*Filter, error) {
	if err == nil {
		f.parameterSteps = s
	}
	return f, err
}

// ParameterSteps returns the positions of the path steps that may have come from a parameter, as in seen[?]. A
// position is included if, in any path of the parsed filter, that step is an ordinary name written in brackets.
// Filter.String preserves this information, but Filter.Encoded does not.
func (f *Filter) ParameterSteps() StepSet {
	if f == nil {
		return 0
	}
	return f.parameterSteps
}

// ShapeWithout is like Shape, but also prints [?] in place of the path steps at the given positions. Some
// clients do not report which steps came from parameters. ShapeWithout therefore also hides every step that can
// only be written in brackets, such as an array index or a name that is an email address.
func (f *Filter) ShapeWithout(hidden StepSet) string {
	if f == nil {
		return ""
	}
	top := f.top.withSteps(func(place StepSet, s step) step {
		if s.index != anyIndex && (hidden&place != 0 || !isName(s.name)) {
			return step{index: hiddenIndex}
		}
		return s
	})
	return (&Filter{top: top}).Shape()
}

// bracketed returns a copy of the filter's tree that prints its parameter steps in brackets, so that parsing
// the text gives the same ParameterSteps.
func (f *Filter) bracketed() *node {
	return new(f.top.withSteps(func(place StepSet, s step) step {
		if s.index == byName && f.parameterSteps&place != 0 {
			s.index = byQuotedName
		}
		return s
	}))
}

// withSteps returns a copy of n in which every path step has been transformed by the given function.
func (n *node) withSteps(replace func(place StepSet, s step) step) node {
	change := func(t term) term {
		t.path = t.path.withSteps(replace)
		return t
	}
	return n.withTests(func(test *node) node {
		out := *test
		out.subject, out.others = test.subject.mapped(change), mappedTerms(test.others, change)
		return out
	})
}

func (p *path) withSteps(replace func(place StepSet, s step) step) path {
	out := *p
	for i, s := range p.steps {
		if other := replace(1<<i, s); other != s {
			out.steps = slices.Clone(out.steps)
			out.steps[i] = other
		}
	}
	return out
}
