package reconcile

import (
	"fmt"
	"slices"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// Needs lists, for every shard of a live table, the running nodes without which the shard would currently
// lose its quorum. No quorum counts on the nodes whose ids are in stopping.
func Needs(s *catalog.State, v View, stopping ...int64) (needs []ops.Need) {
	cluster := newPicture(s, v, Input{})
	for q := range cluster.all {
		needs = append(needs, cluster.needs(q, stopping...)...)
	}
	return needs
}

// needs returns the entries of Needs for one shard.
func (cluster *clusterState) needs(q *shardView, stopping ...int64) []ops.Need {
	if !q.table.Live() || !q.table.Made() {
		return nil
	}
	g := q.Group()
	g.Name, g.Wanted = fmt.Sprintf("%s.%d", q.table.Name, q.index), int(q.table.ReplicaCount)
	for i := range g.Voters {
		voter := &g.Voters[i]
		at := slices.IndexFunc(q.Replicas, func(r track.Replica) bool { return r.ID == voter.ID })
		if at < 0 {
			voter.Trouble = fmt.Sprintf("replica %d is being removed", voter.ID)
			continue
		}
		r := q.Replicas[at]
		if r.NodeUp {
			voter.Node = cluster.state.AddressOf(r.NodeID)
		}
		switch {
		case !q.LeaderUp:
			voter.CaughtUp, voter.Trouble = false, "it has no leader"
		case !r.CaughtUp:
			voter.Trouble = cluster.describe(r)
		case slices.Contains(stopping, r.NodeID):
			voter.CaughtUp, voter.Trouble = false, cluster.state.AddressOf(r.NodeID)+" is about to stop"
		}
	}
	return g.Needs()
}
