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

func extendedPaths(list []path) bool {
	return slices.ContainsFunc(list, func(p path) bool { return !p.plain() })
}

func extendedActions(actions []action) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return a.verb > verbAppend })
}
