package upkeep

import (
	"time"

	"github.com/arionkv/arion/internal/tasks"
)

// compareWithin is how long a comparison may be due. A node reads about a terabyte a day for them.
const compareWithin = 7 * 24 * time.Hour

// compare starts the comparison of at most one shard led here. It starts none while any replica of
// the node is computing a digest, as all digests share one limit on the rate of reading.
//
// CompareDue is called for every replica all the same, because that is how a leader notices that a
// voter has been away.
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
		next.ResumeComparison(func(error) {}) // if it fails it stays due
	}
}
