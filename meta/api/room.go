package api

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/meta/catalog"
)

// checkRoom rejects a change that would put a node over its shard limit. Repairs, moves and automatic splits
// are not subject to this check. The error is fault.Invalid, because clients treat fault.LimitExceeded as a
// temporary overload.
func (s *Service) checkRoom(before, after *catalog.State, differences []catalog.Difference) error {
	if !slices.ContainsFunc(differences, grows) {
		return nil
	}
	// A new leader has not received the nodes' limits yet. For a new table, placement has already waited for
	// them.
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

// plannedReplicas returns the number of replicas that each node will hold once all requested splits and
// replicas exist. Replicas that have no node yet are assumed to be spread evenly.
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

// roomOfDropped returns, for each node, how much of its shard limit is used by dropped tables. The shards of a
// dropped table stay open, so that repairs and drains preserve their data in case the table is recalled. Each
// replica of such a shard counts as half a replica, because it serves no requests and so needs less than half of
// the usual resources.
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

// droppedNote returns a note on how much of the node's shard limit is used by dropped tables, which `table
// list` does not show.
func droppedNote(state *catalog.State, nodeID int64) string {
	dropped := roomOfDropped(state)[nodeID]
	if dropped == 0 {
		return ""
	}
	return fmt.Sprintf(" (dropped tables count as %d until they are purged; see `table drop --reserve`)", dropped)
}
