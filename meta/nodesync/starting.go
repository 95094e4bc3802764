package nodesync

import (
	"fmt"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/meta/catalog"
)

// catchingUp returns the reason why a newly started node should not report itself as ready yet, or "" if it
// is ready.
//
// The node waits only for things that will happen without other servers being started. Shards without a
// leader are ignored, since otherwise no node could become ready first during a cold start. Replicas that are
// being added or have failed are ignored too: the shard does not rely on a new replica yet, and will replace
// a failed one.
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
