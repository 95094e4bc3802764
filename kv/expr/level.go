package expr

import (
	"slices"

	"github.com/arionkv/arion/kv/release"
)

// EncodedLevel returns the minimum release level that supports an encoded filter, list of paths or update.
func EncodedLevel(encoded []byte) int32 {
	switch first := at(encoded, 0); {
	case first >= formFilter16:
		return release.Terms.Level()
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

// isGeneral reports whether a test needs the layout of release.Terms, in which both sides are terms.
func (n *node) isGeneral() bool {
	if n.computes() || n.op == opLike {
		return !n.comparesPaths()
	}
	if n.subject.path.isTime() && slices.ContainsFunc(n.constants, constant.isInfinity) {
		return true
	}
	return n.op == opBetween && !n.flagged() && compareConstants(n.constants[0], n.constants[1]) > 0
}

func (a *action) needsLevel16() bool {
	return a.verb == verbExchange || a.path.wildcards() > 0 || a.term.has(func(t *term) bool { return t.tag > tagLater })
}

func (n *node) extended() bool {
	return n.hasTest(func(test *node) bool { return test.op > opContains || !test.subject.path.plain() })
}

func (n *node) elementWise() bool {
	return n.hasTest(func(test *node) bool { return test.op.testsNull() })
}

// needsLevel15 takes a single test.
func (n *node) needsLevel15() bool {
	return n.flagged() || n.hasTerm(func(t *term) bool { return t.path.needsLevel15() })
}

func (p *path) needsLevel15() bool { return p.isTime() }

func extendedPaths(list []term) bool {
	return slices.ContainsFunc(list, func(t term) bool { return !t.path.plain() })
}

func extendedActions(actions []action) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return a.verb > verbAppend })
}
