package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/ops"
)

// reportProgress adds to a leader's report the problems that only the leader can observe: a stall in
// committing or applying entries, and lagging or unresponsive followers. It adds nothing for a healthy shard,
// so that shard's report does not change.
func reportProgress(report *arion.ReplicaReport, p raft.Progress) {
	report.StalledSec = int32(max(p.CommitStall, p.ApplyStall) / time.Second)
	for _, f := range p.Followers {
		// Only a follower without lag is certain to have replied in this term.
		silent := f.Lag == 0 && f.Match > 0 && f.Silence >= ops.MaxLag
		if f.Snapshot == nil && f.Behind < ops.MaxLag && !silent {
			continue
		}
		lag := &arion.FollowerLag{ReplicaID: int64(f.ReplicaID), Obstacle: f.Obstacle}
		if s := f.Snapshot; s != nil {
			lag.Snapshot, lag.SentBytes, lag.TotalBytes = true, int64(s.SentBytes), int64(s.TotalBytes)
			if left, known := s.Left(); known {
				lag.LeftSec = int32(left/time.Second) + 1
			}
		}
		report.Lagging = append(report.Lagging, lag)
	}
}
