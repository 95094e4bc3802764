package expr

import (
	"slices"

	"github.com/arionkv/arion/kv/release"
)

// EncodedLevel returns the release level that a cluster needs for an encoded filter, list of paths or update.
func EncodedLevel(encoded []byte) int32 {
	switch first := at(encoded, 0); {
	case first == formElementWise:
		return release.ElementWise.Level()
	case first > formUpdate:
		return release.Arrays.Level()
	}
	return release.Queries.Level()
}

// Level returns the release level that a cluster needs for the filter.
func (f *Filter) Level() int32 { return EncodedLevel(f.Encoded()) }

// Level returns the release level that a cluster needs for the update.
func (u *Update) Level() int32 { return EncodedLevel(u.Encoded()) }

// LevelOf returns the release level that a cluster needs for the paths.
func LevelOf(p *Paths) int32 { return EncodedLevel(p.Encoded()) }

func (n *node) extended() bool {
	for i := range n.parts {
		if n.parts[i].extended() {
			return true
		}
	}
	return n.op > opContains || !n.path.plain()
}

func (n *node) elementWise() bool {
	for i := range n.parts {
		if n.parts[i].elementWise() {
			return true
		}
	}
	return n.op.testsNull()
}

func extendedPaths(list []path) bool {
	return slices.ContainsFunc(list, func(p path) bool { return !p.plain() })
}

func extendedActions(actions []action) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return a.verb > verbAppend })
}
