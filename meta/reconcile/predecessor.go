package reconcile

import (
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

// A server that starts with an empty directory at the address of a node with replicas has lost its disk, or the disk is not
// mounted. The old node is given up after the repair delay only, and until then nothing is copied to the new one: it might fill
// the wrong disk.

// Predecessor is the node whose place n took and which is not given up yet, nil if there is none.
func Predecessor(s *catalog.State, n *catalog.Node, k Knobs, nowUnixSec int64) *catalog.Node {
	for _, old := range s.ReplacedAt(n.RPCAddress) {
		if len(s.TablesOn(old.ID)) > 0 && old.ID != n.ID && !givenUp(old, k, nowUnixSec) {
			return old
		}
	}
	return nil
}

// givenUp reports whether the repair delay has passed since n was replaced. It goes by the time of
// day, and a clock that is set back only prolongs the wait.
func givenUp(n *catalog.Node, k Knobs, nowUnixSec int64) bool {
	return time.Duration(nowUnixSec-n.AwaySinceUnixSec)*time.Second >= k.RepairDelay
}
