package api

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/meta/catalog"
)

// checkRoom refuses a change that takes a node beyond its limit of shards. Repairs, moves and automatic splits do not
// come here. The error is fault.Invalid, because clients take fault.LimitExceeded for a passing overload.
func (s *Service) checkRoom(before, after *catalog.State, differences []catalog.Difference) error {
	if !slices.ContainsFunc(differences, grows) {
		return nil
	}
	// A new leader does not know the limits yet. A new table has waited for them while it was placed.
	if differences[0].Before != nil && s.Tracker.Awaited(after.Nodes()) {
		return ErrYoung
	}
	had, wanted := plannedReplicas(before), plannedReplicas(after)
	configured := s.Knobs.With(after).ShardsPerNode
	for _, n := range after.Nodes() {
		limit := cmp.Or(configured, s.Tracker.Usage(n.ID).MaxShards)
		if limit > 0 && wanted[n.ID] > max(limit, had[n.ID]) {
			return invalid("the node %s would hold %d shards, but its limit is %d%s: request fewer shards, add nodes, or "+
				"raise the limit with `cluster settings shards_per_node N`",
				n.RPCAddress, wanted[n.ID], limit, droppedNote(after, n.ID))
		}
	}
	return nil
}

func grows(d catalog.Difference) bool {
	sameSplit := func(a, b catalog.Shard) bool { return a.SplitAt == b.SplitAt }
	return d.Before == nil || d.After.ReplicaCount > d.Before.ReplicaCount ||
		!slices.EqualFunc(d.Before.Shards, d.After.Shards, sameSplit)
}

// plannedReplicas counts the replicas of each node, as they will be once the requested splits and replicas exist.
// Replicas without a node yet are taken to spread evenly.
func plannedReplicas(state *catalog.State) map[int64]int {
	held, unplaced := roomOfDropped(state), 0
	for _, t := range state.Tables() {
		if !t.Live() {
			continue
		}
		for i := range t.Shards {
			shard, halves := &t.Shards[i], 1
			if shard.SplitAt != 0 {
				halves = 2
			}
			for _, r := range shard.Replicas {
				held[r.NodeID] += halves
			}
			unplaced += halves * max(int(t.ReplicaCount)-len(shard.Replicas), 0)
		}
	}
	inactive := func(n *catalog.Node) bool { return n.State != catalog.NodeActive }
	active := slices.DeleteFunc(slices.Clone(state.Nodes()), inactive)
	for _, n := range active {
		held[n.ID] += (unplaced + len(active) - 1) / len(active)
	}
	return held
}

// roomOfDropped returns for how many shards the dropped tables take room on each node. They stay open, so that repairs
// and drains keep them whole for a recall. But they serve nobody, and an idle shard needs less than half of its room.
func roomOfDropped(state *catalog.State) map[int64]int {
	room := map[int64]int{}
	for _, t := range state.Tables() {
		for i := 0; i < len(t.Shards) && !t.Live(); i++ {
			for _, r := range t.Shards[i].Replicas {
				room[r.NodeID]++
			}
		}
	}
	for node := range room {
		room[node] /= 2
	}
	return room
}

// droppedNote mentions the room of dropped tables, which `table list` does not show.
func droppedNote(state *catalog.State, nodeID int64) string {
	dropped := roomOfDropped(state)[nodeID]
	if dropped == 0 {
		return ""
	}
	return fmt.Sprintf(" (dropped tables count as %d until they are purged; see `table drop --reserve`)", dropped)
}
