package nodesync

import (
	"fmt"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/meta/catalog"
)

// catchingUp returns the reason why a newly started node should not report itself as ready yet, or "" if the
// node is ready.
//
// Readiness must not depend on other servers being started, or no node could be the first to become ready in a
// cold start. Shards without a leader are therefore ignored. A replica that is still being added is ignored too,
// because its shard does not rely on it yet. So is a failed replica, which will be replaced.
func (s *Server) catchingUp(state *catalog.State, nodeID int64) string {
	tables := state.TablesOn(nodeID)
	if len(tables) > 0 && !s.Tracker.Informed(state.Nodes()) {
		return "the meta leader has not received the other servers' progress yet"
	}
	behind, example := 0, ""
	for _, id := range tables {
		t := state.Table(id)
		for i := range t.Shards {
			if r, here := t.Shards[i].On(nodeID); !here || !r.Settled() || r.Outdated || t.Status != catalog.StatusAvailable {
				continue
			}
			v := s.Tracker.Shard(t, int32(i))
			for _, r := range v.Replicas {
				failed := r.State == arion.ReplicaState_FAILED || r.State == arion.ReplicaState_LOST
				if r.NodeID != nodeID || !v.LeaderUp || r.CaughtUp || failed {
					continue
				}
				if behind++; r.Lag != nil && example == "" {
					example = fmt.Sprintf("; %s.%d: %s", t.Name, i, r.Lag)
				}
			}
		}
	}
	if behind == 0 {
		return ""
	}
	return "catching up with the leaders of " + plural.Count(behind, "shard") + example
}
