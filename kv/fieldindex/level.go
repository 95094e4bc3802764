package fieldindex

import (
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/release"
)

// ReleaseLevel returns the level that a cluster needs for the index. It returns 0 if x is nil, or if every cluster that
// this release can exchange tables with supports the index.
func (x *Index) ReleaseLevel() int32 {
	if x == nil || !release.Times.In(expr.LevelOf(x.Paths)) {
		return 0
	}
	return expr.LevelOf(x.Paths)
}
