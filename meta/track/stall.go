package track

import (
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// A leader that cannot commit steps down within seconds. If its successors cannot commit either, no single
// leader ever reports a long stall, although the shard completes no write. The stalls of successive leaders
// are therefore combined, for as long as the shard's applied index does not advance.

// stallMemory is how long a replica's report that it cannot commit is remembered when computing how long the
// shard has been stalled. Leadership may change during a stall, so the period is long enough for every voter to
// have been the leader once.
const stallMemory = 4 * ops.MaxLag

// stall is the period during which a replica has reported being unable to commit at one applied index.
type stall struct {
	index       int64
	since, last time.Time
}

// note records a leader's report that it has been unable to commit for the given duration.
func (s *stall) note(now time.Time, index int64, stalled time.Duration) {
	if s.index != index || now.Sub(s.last) >= stallMemory {
		*s = stall{index: index, since: now.Add(-stalled)}
	}
	s.last = now
}

// stalledLocked returns how long a shard has been unable to commit at the given applied index. It returns 0
// if the stall has ended or has lasted less than ops.MaxLag.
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
