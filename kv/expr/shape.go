package expr

import "slices"

// StepSet is a set of places in a path. Bit 0 stands for the first step, and there is a bit for each of MaxSteps.
type StepSet uint32

// mark makes s the ParameterSteps of a new filter.
func (s StepSet) mark(f *Filter, err error) (*Filter, error) {
	if err == nil {
		f.parameterSteps = s
	}
	return f, err
}

// ParameterSteps returns the places at which any path of a parsed filter has a plain name in brackets, which may have
// been a parameter, as in seen[?]. String keeps them, and the encoded form does not.
func (f *Filter) ParameterSteps() StepSet {
	if f == nil {
		return 0
	}
	return f.parameterSteps
}

// ShapeWithout is Shape with [?] for the steps at the given places. Since not every client tells where its parameters
// were, it also hides what can only be written in brackets: positions, and names such as an email address.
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

// bracketed returns the tree whose text has the same ParameterSteps as f.
func (f *Filter) bracketed() *node {
	return new(f.top.withSteps(func(place StepSet, s step) step {
		if s.index == byName && f.parameterSteps&place != 0 {
			s.index = byQuotedName
		}
		return s
	}))
}

// withSteps returns a copy of n in which replace has chosen every step.
func (n *node) withSteps(replace func(place StepSet, s step) step) node {
	out := *n
	out.path = n.path.withSteps(replace)
	if n.other != nil {
		out.other = new(n.other.withSteps(replace))
	}
	out.parts = make([]node, len(n.parts))
	for i := range n.parts {
		out.parts[i] = n.parts[i].withSteps(replace)
	}
	return out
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
