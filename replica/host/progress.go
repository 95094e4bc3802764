package host

import (
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/ops"
)

// reportProgress adds to the report of a leader what only it can see: that its entries do not commit, and
// which followers are of no help with that. A healthy shard adds nothing, so its report does not change.
func reportProgress(report *arion.ReplicaReport, p raft.Progress) {
	report.StalledSec = int32(max(p.CommitStall, p.ApplyStall) / time.Second)
	for _, f := range p.Followers {
		// Only a follower without a lag has certainly replied in this term.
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
