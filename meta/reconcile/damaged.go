package reconcile

import (
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// A damaged follower still appends log entries and votes, but stops as soon as a write needs its damaged
// data. It is therefore not usually counted towards the quorum when a replica is removed, and a shard with
// too few healthy replicas first gets another replica on a spare node.
//
// Without a spare node, the followers are replaced in place, one at a time. For a healthy leader L, damaged
// followers A and B, and their replacements a and b, the voters are:
//
//	L A B  →  L B  →  L a B  →  L a  →  L a b
//
// Every write thus reaches two logs, and the data of a removed replica is kept next to its replacement; see
// StillNeeded. B is replaced before replica a is added only if no node can be expected to host replica a. In
// that case, waiting would leave L as the only healthy copy.

// repairDamaged plans the next step in replacing a bad replica, which is passed as the "victim" argument. It
// handles the case in which that replica cannot simply be removed, because the shard has too few healthy
// replicas.
func (p *Plan) repairDamaged(cluster *clusterState, q *shardView, victim track.Replica, in Input) {
	if q.allDamaged() || !slices.ContainsFunc(q.Replicas, func(r track.Replica) bool { return r.Error != "" }) {
		return
	}
	if q.voters() <= int(q.table.ReplicaCount) {
		p.place(cluster, q, victim.ID, catalog.ForRepair, in)
	}
	if cluster.addsFirst(q) {
		return
	}
	for _, r := range q.Replicas {
		n := cluster.nodes[r.NodeID]
		switch {
		case !cluster.lost(r) || !q.canRemoveBesideDamaged(r) || n == nil || !n.leads():
		case n.room < q.SizeBytes:
			p.needRoom(n, q.SizeBytes)
		// otherwise the shard would be one voter short while it waits
		case n.takes(in.Knobs) && cluster.canSend(q, in.Knobs):
			if p.sourceVerified(cluster, q, r.ID, in, toTheEnd) {
				p.command(&catalog.RetireReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: r.ID})
				cluster.copying(q, n, catalog.ForRepair)
				n.room -= q.SizeBytes
			}
			return
		}
	}
}

// addsFirst reports whether a shard with too few healthy replicas must get an additional replica before any
// is removed.
func (cluster *clusterState) addsFirst(q *shardView) bool {
	voters, want := q.voters(), int(q.table.ReplicaCount)
	return (voters <= want && cluster.hasSpareNode(q)) || (voters < want && cluster.expectsSpareNode(q))
}

// expectsSpareNode reports whether a node that has no replica of the shard is likely to be able to take one
// soon, for example because it is only restarting.
func (cluster *clusterState) expectsSpareNode(q *shardView) bool {
	for id, n := range cluster.nodes {
		_, holds := q.p.On(id)
		if holds || (n.State != catalog.NodeActive && n.State != catalog.NodeRelieved) {
			continue
		}
		if (n.alive && !n.full) || (!n.alive && away(n.Node, cluster.nowUnixSec) < cluster.knobs.RepairDelay) {
			return true
		}
	}
	return false
}

// hasSpareNode reports whether a node without a replica of the shard could take one, ignoring the limits on
// concurrent copies.
func (cluster *clusterState) hasSpareNode(q *shardView) bool {
	for id, n := range cluster.nodes {
		if _, holds := q.p.On(id); !holds && n.usable() {
			return true
		}
	}
	return false
}

// canRetire reports whether replica r can be removed while the healthy replicas keep a quorum. It returns false
// if r is the last follower, is damaged, and belongs to a table with more than two replicas. Even a damaged
// follower stores a second copy of the log, so repairDamaged decides when to remove it.
func (q *shardView) canRetire(r track.Replica) bool {
	needed := r.Error != "" && q.isLastFollower(r) && q.table.ReplicaCount > 2
	return !needed && q.Group().CanRemove(r.ID)
}

func (q *shardView) isLastFollower(r track.Replica) bool {
	return q.Member(r.ID) != nil && len(q.Group().Voters) == 2
}

// canRemoveBesideDamaged reports whether replica r can be removed from a shard that also has damaged followers.
// Three conditions must be met: r has failed or is lost, the leader is healthy, and the remaining replicas can
// still commit writes. Damaged followers that still vote count towards the quorum.
func (q *shardView) canRemoveBesideDamaged(r track.Replica) bool {
	leader := q.replica(q.Leader.ID)
	broken := r.State == arion.ReplicaState_FAILED || r.State == arion.ReplicaState_LOST
	if !broken || !leader.CaughtUp || leader.Error != "" {
		return false
	}
	if q.isLastFollower(r) && q.voters() > 2 {
		return false // first finish removing the replica that raft has already removed
	}
	g := q.Group()
	for i, v := range g.Voters {
		g.Voters[i].CaughtUp = v.CaughtUp || q.replica(v.ID).StillVotes
	}
	return g.CanRemove(r.ID)
}

// replica returns the replica with the given id, or the zero Replica.
func (q *shardView) replica(id int64) track.Replica {
	if at := slices.IndexFunc(q.Replicas, func(r track.Replica) bool { return r.ID == id }); at >= 0 {
		return q.Replicas[at]
	}
	return track.Replica{}
}

// awaited explains what the replacement of the failed or lost replica r is waiting for.
func (cluster *clusterState) awaited(q *shardView, r track.Replica, k Knobs) (string, ops.TroubleCode) {
	fitsInPlace := func(o track.Replica) bool {
		n := cluster.nodes[o.NodeID]
		return q.canRemoveBesideDamaged(o) && n != nil && n.usable() && n.room >= q.SizeBytes
	}
	limit := ""
	switch {
	case q.allDamaged():
		return "repair is waiting for an undamaged replica to copy from", ops.TroubleOther
	case q.held():
		return waitsForSplit, ops.TroubleOther
	case q.canRetire(r), cluster.hasSpareNode(q):
	case cluster.addsFirst(q) || !slices.ContainsFunc(q.Replicas, q.canRemoveBesideDamaged):
		return "too few other replicas are healthy to remove it, and " + ops.NoSpareNode, ops.TroubleNoNode
	case !slices.ContainsFunc(q.Replicas, fitsInPlace):
		return ops.NoSpareNode + ", and its own node cannot hold a second copy", ops.TroubleNoNode
	default:
		limit = "; if the leader cannot read the shard within an hour, add a replica server"
	}
	if !q.canRetire(r) && !cluster.canSend(q, k) {
		return waitsForCopies, ops.TroubleOther
	}
	if r.State != arion.ReplicaState_FAILED {
		return "it is about to be replaced" + limit, ops.TroubleOther
	}
	return fmt.Sprintf("it will be replaced once it has been failing for %s and the leader has verified its own data",
		k.RepairDelay) + limit, ops.TroubleOther
}

// Reasons for a repair to wait that need no action from an operator.
const (
	waitsForSplit  = "repair is waiting for the shard's split to finish"
	waitsForCopies = "repair is waiting for the copying of other shards to finish"
)
