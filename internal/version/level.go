package version

import (
	"fmt"

	"github.com/arionkv/arion/kv/release"
)

// Level is the highest release level that this build knows; see docs/design/0030-events-and-upgrades.md.
// A server reads it once, when it starts. Only tests assign to it, to stand in for another build.
var Level int32 = release.Latest

// Gated is implemented by catalog commands and writes that are newer than level 0.
type Gated interface {
	// ReleaseLevel is that of the first release which can read it.
	ReleaseLevel() int32
}

// Check refuses an entry that some server of a cluster at this level might not be able to read.
func Check(entry any, clusterLevel int32) error {
	if g, ok := entry.(Gated); ok && g.ReleaseLevel() > clusterLevel {
		return fmt.Errorf("this operation needs release level %d, but the cluster is at level "+
			"%d: upgrade all servers, then run cluster finalize",
			g.ReleaseLevel(), clusterLevel)
	}
	return nil
}
