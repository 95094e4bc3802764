package expr

import (
	"slices"

	"github.com/arionkv/arion/kv/release"
)

// EncodedLevel returns the minimum release level that supports an encoded filter, list of paths or update.
func EncodedLevel(encoded []byte) int32 {
	switch first := at(encoded, 0); {
	case first >= formUpdate15:
		return release.ComputedUpdates.Level()
	case first >= formFilter15:
		return release.Times.Level()
	case first == formElementWise:
		return release.ElementWise.Level()
	case first > formUpdate:
		return release.Arrays.Level()
	}
	return release.Queries.Level()
}

// Level returns the minimum release level that supports the filter.
func (f *Filter) Level() int32 { return EncodedLevel(f.Encoded()) }

// LevelOf returns the minimum release level that supports the paths.
func LevelOf(p *Paths) int32 { return EncodedLevel(p.Encoded()) }

// hasTest reports whether any test of the filter satisfies the predicate.
func (n *node) hasTest(satisfies func(*node) bool) bool {
	for i := range n.parts {
		if n.parts[i].hasTest(satisfies) {
			return true
		}
	}
	return !n.op.joins() && satisfies(n)
}

func (n *node) extended() bool {
	return n.hasTest(func(test *node) bool { return test.op > opContains || !test.path.plain() })
}

func (n *node) elementWise() bool {
	return n.hasTest(func(test *node) bool { return test.op.testsNull() })
}

// needsLevel15 takes a single test.
func (n *node) needsLevel15() bool {
	return n.timed() || n.path.needsLevel15() || (n.other != nil && n.other.needsLevel15())
}

func (p *path) needsLevel15() bool { return p.isTime() }

// Former returns the filter as an earlier release parsed it, so that the cursors of that release are still recognised.
// Up to 1.3.0, "a != null" was "not a = null". On a path with [*], 0.12.0 parsed "is null" as "= null", and "is not
// null" as "!= null". For a filter with both kinds of test, Former returns the reading of 1.3.0.
func (f *Filter) Former() *Filter {
	if f == nil {
		return nil
	}
	top, changed := f.top.withPlainInequality()
	if !changed && !f.top.elementWise() {
		return f
	}
	if !changed {
		top = f.top.former()
	}
	return &Filter{top: top, passes: top.passes(), encoded: encodeFilter(&top)}
}

// withPlainInequality returns n with each "a != null" read as "not a = null", and reports whether there was one.
func (n *node) withPlainInequality() (plain node, changed bool) {
	if n.unequalToNull {
		plain = n.parts[1]
		plain.negated = n.negated
		return plain, true
	}
	plain = *n
	plain.parts = nil
	for i := range n.parts {
		part, partChanged := n.parts[i].withPlainInequality()
		plain.parts, changed = append(plain.parts, part), changed || partChanged
	}
	return plain, changed
}

func (n *node) former() node {
	former := *n
	former.parts = nil
	for i := range n.parts {
		former.parts = append(former.parts, n.parts[i].former())
	}
	if n.op.testsNull() {
		former.op, former.constants = opEqual, []constant{jsonConstant([]byte(words[kindNull]))}
		former.negated = n.negated != (n.op == opNotNull)
	}
	return former
}

func extendedPaths(list []path) bool {
	return slices.ContainsFunc(list, func(p path) bool { return !p.plain() })
}

func extendedActions(actions []action) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return a.verb > verbAppend })
}
