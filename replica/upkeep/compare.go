package upkeep

import (
	"time"
)

// compare starts the comparison of at most one shard led here. It starts none while any replica of
// the node is computing a digest, as all digests share one limit on the rate of reading.
//
// CompareDue is called for every replica all the same, because that is how a leader notices that a
// voter has been away.
func compare(serving []*Replica, now time.Time) {
	var next *Replica
	busy := false
	for _, r := range serving {
		busy = busy || r.Comparing()
		if r.CompareDue(now) {
			next = r
		}
	}
	if next != nil && !busy {
		next.ResumeComparison(func(error) {}) // if it fails it stays due
	}
}
