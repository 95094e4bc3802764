package track

import (
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// A leader that cannot commit steps down within seconds. If its successors fare no better, no single
// leader ever reports a long stall, although the shard completes no write. So the stalls of all leaders
// add up, for as long as the shard's applied index stands still.

// stallMemory is how long a replica's stall counts towards that of its shard. Each voter may have its
// turn at leading in between.
const stallMemory = 4 * ops.MaxLag

// stall is the time through which a replica has reported stalls at one applied index.
type stall struct {
	index       int64
	since, last time.Time
}

// note takes a report of a leader that has been stalled for a time.
func (s *stall) note(now time.Time, index int64, stalled time.Duration) {
	if s.index != index || now.Sub(s.last) >= stallMemory {
		*s = stall{index: index, since: now.Add(-stalled)}
	}
	s.last = now
}

// stalledLocked returns for how long a shard at the given applied index has been failing to commit, or
// 0 if that is over or has lasted less than ops.MaxLag.
func (t *Tracker) stalledLocked(table, index int32, shard *catalog.Shard, applied int64) time.Duration {
	var since, last time.Time
	now := t.now()
	for _, r := range shard.Replicas {
		n := t.nodes[r.NodeID]
		if n == nil {
			continue
		}
		s := n.progressOf(replicaKey{table, index, r.ID}).stall
		if s.index != applied || now.Sub(s.last) >= stallMemory {
			continue
		}
		if since.IsZero() || s.since.Before(since) {
			since = s.since
		}
		if s.last.After(last) {
			last = s.last
		}
	}
	if now.Sub(last) >= ops.MaxLag || last.Sub(since) < ops.MaxLag {
		return 0
	}
	return last.Sub(since).Round(time.Second)
}
