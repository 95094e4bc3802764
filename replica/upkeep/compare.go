package upkeep

import (
	"time"

	"github.com/arionkv/arion/internal/tasks"
)

// compareWithin is how long a replica comparison may be pending before it is reported as overdue. A node
// reads only about a terabyte per day for comparisons.
const compareWithin = 7 * 24 * time.Hour

// compare starts a replica comparison for at most one shard that this node leads. It starts none while any
// replica on the node is computing a digest, because all digests share one read rate limit.
//
// It still calls CompareDue for every replica, because that call is how a leader notices that a voter has
// been absent.
func (w *Work) compare(serving []*Replica, now time.Time) {
	var next *Replica
	busy := false
	for _, r := range serving {
		busy = busy || r.Comparing()
		due := r.CompareDue(now)
		if due {
			next = r
		}
		switch {
		case !r.Leading():
		case due || !r.Compared():
			w.task(tasks.Comparison, r).Expect(compareWithin)
		default:
			w.task(tasks.Comparison, r).Report(nil)
		}
	}
	if next != nil && !busy {
		next.ResumeComparison(func(error) {}) // on failure, the comparison remains due
	}
}
