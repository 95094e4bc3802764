package reconcile

import (
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// Change is one step that the leader of a shard is asked to take in raft. Done, if set, is recorded once the leader has
// confirmed it.
type Change struct {
	TableID, Shard int32
	Group          int64
	On             *catalog.Node // of the leader
	Op             arion.MemberOp
	Replica        catalog.Replica
	ConfigIndex    int64 // of the membership that the step was planned on; raft refuses it on another
	Done           catalog.Command
}

// members plans the next step of every shard whose membership is not what it should be.
//
// A membership changes by one replica at a time, in the catalog and in raft, and each step starts from what the catalog and
// the reports say now; no plan outlives its round.
//
//	add:     AddReplica → its node opens it → raft: non-voting → it catches up → raft: voting → PromoteReplica
//	remove:  RetireReplica → leadership goes elsewhere → raft: removed → RemoveReplica → its node puts it aside
//	replace: add, then remove, for the place of a replica that may still come back or is still useful
//	         remove, then add, for one that cannot: it only weakens the quorum, and its node may be the only place
func (p *Plan) members(cluster *clusterState, in Input) {
	for _, q := range cluster.active {
		if q.table.Made() && q.LeaderUp && cluster.nodes[q.Leader.NodeID] != nil && len(q.Members) > 0 && !q.held() {
			p.membersOf(cluster, q, in)
		}
	}
}

// membersOf plans at most one step for a shard with a working leader. It first resolves
// disagreements between raft and the catalog, then continues a change in progress, and only then
// considers a new one.
func (p *Plan) membersOf(cluster *clusterState, q *shardView, in Input) {
	if stray := q.stray(); stray != nil {
		p.removeStray(cluster, q, stray)
		return
	}
	if m := cluster.unknown(q); m != nil {
		p.command(&catalog.AdoptReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: m.ReplicaID, NodeID: m.NodeID, Voting: m.Voting})
		return
	}
	for _, r := range q.Replicas {
		switch {
		case r.Leaving:
			p.remove(cluster, q, r)
			return
		case !r.Voting:
			p.add(cluster, q, r, in)
			return
		}
	}
	p.next(cluster, q, in)
}

func (p *Plan) change(cluster *clusterState, q *shardView, op arion.MemberOp, r catalog.Replica, done catalog.Command) {
	p.Changes = append(p.Changes, Change{TableID: q.table.ID, Shard: q.index, Group: q.p.Group, On: cluster.nodes[q.Leader.NodeID].Node,
		Op: op, Replica: r, ConfigIndex: q.ConfigIndex, Done: done})
}

func (p *Plan) command(c catalog.Command) { p.Commands = append(p.Commands, c) }

// stray returns a raft member that the catalog has already removed, or nil. This happens when an
// addition is cancelled while its raft request is in flight.
func (q *shardView) stray() *arion.ReplicaMember {
	for _, m := range q.Members {
		if q.p.HasRemoved(m.ReplicaID) {
			return m
		}
	}
	return nil
}

// unknown returns a raft member that the catalog does not know and could adopt now, or nil. See
// catalog.AdoptReplica.
func (cluster *clusterState) unknown(q *shardView) *arion.ReplicaMember {
	for _, m := range q.Members {
		_, there := q.p.Find(m.ReplicaID)
		_, taken := q.p.On(m.NodeID)
		if !there && !taken && cluster.nodes[m.NodeID] != nil && !q.p.Changing() {
			return m
		}
	}
	return nil
}

// removeStray removes a member from raft that the catalog has already given up. Nothing is left to
// record afterwards. A voter stays for as long as the others alone would have no quorum.
func (p *Plan) removeStray(cluster *clusterState, q *shardView, m *arion.ReplicaMember) {
	if !m.Voting || q.Group().CanRemove(m.ReplicaID) {
		p.change(cluster, q, arion.MemberOp_REMOVE, catalog.Replica{ID: m.ReplicaID, NodeID: m.NodeID}, nil)
	}
}

// remove plans the next step for a leaving replica: move leadership away from it, then remove it
// from raft. The request is sent even if reports show that it is no member, since they may be
// stale; only the leader's reply triggers RemoveReplica.
func (p *Plan) remove(cluster *clusterState, q *shardView, r track.Replica) {
	if r.ID == q.Leader.ID {
		p.leadElsewhere(cluster, q, r.ID)
		return
	}
	if m := q.Member(r.ID); m != nil && m.Voting && !q.Group().CanRemove(r.ID) && !q.canRemoveBesideDamaged(r) {
		// Removing it would cost the quorum, and a leaving replica blocks all other changes,
		// including repair. Withdraw the retirement.
		p.command(&catalog.RestoreReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: r.ID})
		return
	}
	p.change(cluster, q, arion.MemberOp_REMOVE, r.Replica, &catalog.RemoveReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: r.ID})
}

// leadElsewhere asks the leader to hand over: to the replica that takes its place if there is one, else to the node that
// leads least.
func (p *Plan) leadElsewhere(cluster *clusterState, q *shardView, leaving int64) {
	best, found := track.Replica{}, false
	for _, r := range q.Replicas {
		if !r.Settled() || !r.CaughtUp || r.ID == q.Leader.ID {
			continue
		}
		if !found || cluster.rankLeader(q, r, leaving) < cluster.rankLeader(q, best, leaving) {
			best, found = r, true
		}
	}
	if found {
		p.Moves = append(p.Moves, Move{TableID: q.table.ID, Shard: q.index, Group: q.p.Group, From: cluster.nodes[q.Leader.NodeID].Node, To: best.Replica})
		cluster.nodes[best.NodeID].leaders++
	}
}

// rankLeader ranks a candidate for leadership; lower is better. The node's own rank matters most,
// then being the replacement of the leaving replica, then leading few shards.
func (cluster *clusterState) rankLeader(q *shardView, r track.Replica, leaving int64) int {
	n := cluster.nodes[r.NodeID]
	rank := n.leaders
	if r.Replaces == leaving {
		rank -= 1 << 20
	}
	return rank + n.rank(q)<<21
}

// add plans the next step for a replica that is not yet a voter in the catalog. A promotion that
// raft has already committed is recorded before cancellation is considered.
func (p *Plan) add(cluster *clusterState, q *shardView, r track.Replica, in Input) {
	m := q.Member(r.ID)
	switch {
	case m != nil && m.Voting:
		p.command(&catalog.PromoteReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: r.ID})
	case cluster.calledOff(q, r, in):
		p.command(&catalog.RetireReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: r.ID})
	case m == nil && r.Heard && r.NodeUp:
		p.change(cluster, q, arion.MemberOp_ADD_NONVOTING, r.Replica, nil)
	case m == nil && r.NodeUp:
		p.copyNearby(cluster, q, r)
	case m != nil && r.CaughtUp:
		p.change(cluster, q, arion.MemberOp_PROMOTE, r.Replica, nil)
	}
}

// absentAfter is how long the node of a new replica may be away before another node is tried. It has nothing yet that would
// be worth waiting for.
const absentAfter = 30 * time.Second

// calledOff reports whether to abandon the addition of r, which does not vote yet: either its node
// has become unsuitable, or the reason for adding it has disappeared.
func (cluster *clusterState) calledOff(q *shardView, r track.Replica, in Input) bool {
	n := cluster.nodes[r.NodeID]
	if cluster.gone(r) || n.State == catalog.NodeDraining || !n.alive && away(n.Node, in.NowUnixSec) > absentAfter {
		return true // somewhere else, then
	}
	at := slices.IndexFunc(q.Replicas, func(o track.Replica) bool { return o.ID == r.Replaces })
	if at < 0 {
		return q.voters() >= int(q.table.ReplicaCount)
	}
	old := q.Replicas[at]
	switch r.Why {
	case catalog.ForRepair:
		// It came back with its data, and the new one would not spread the shard over more zones.
		return old.CaughtUp && cluster.neighbours(q, r) >= cluster.neighbours(q, old)
	case catalog.ForDrain:
		return cluster.nodes[old.NodeID].State == catalog.NodeActive
	}
	return false
}

// voters counts the settled replicas.
func (q *shardView) voters() int {
	n := 0
	for _, r := range q.Replicas {
		if r.Settled() {
			n++
		}
	}
	return n
}

// next starts a membership change for a shard that has none in progress. In order of priority it
// retires a lost or surplus replica, adds a missing one, or starts replacing one on a dead or
// draining node, or in a crowded zone.
func (p *Plan) next(cluster *clusterState, q *shardView, in Input) {
	voters, want := q.voters(), int(q.table.ReplicaCount)
	if victim, ok := cluster.victim(q, voters > want); ok {
		if q.canRetire(victim) && (cluster.gone(victim) || q.othersWork(victim.ID)) {
			if slices.Contains(q.failed, victim.ID) && !p.sourceVerified(cluster, q, victim.ID, in, untilTimeout) {
				return
			}
			p.command(&catalog.RetireReplica{TableID: q.table.ID, Shard: q.index, ReplicaID: victim.ID})
			if n := cluster.nodes[victim.NodeID]; n != nil {
				n.replicas-- // the next shard sees it, so that they do not all go from one node
			}
		} else {
			p.repairDamaged(cluster, q, victim, in)
		}
		return
	}
	if voters < want {
		p.place(cluster, q, 0, catalog.ForRepair, in)
		return
	}
	for _, r := range q.Replicas {
		switch n := cluster.nodes[r.NodeID]; {
		case cluster.gone(r):
			p.place(cluster, q, r.ID, catalog.ForRepair, in)
			return
		case n.State == catalog.NodeDraining && q.othersWork(r.ID):
			p.place(cluster, q, r.ID, catalog.ForDrain, in)
			return
		}
	}
	if r, huddled := cluster.huddled(q); huddled && q.othersWork(0) {
		p.place(cluster, q, r.ID, catalog.ForRepair, in)
	}
}

// place adds a replica if a node can take one now. It counts the copy in the cluster state, so that the
// following shards of this round respect the limits and spread over other nodes.
func (p *Plan) place(cluster *clusterState, q *shardView, replaces int64, why catalog.Reason, in Input) {
	to, ok := cluster.target(q, replaces, in.Knobs)
	if !ok {
		if why == catalog.ForRepair && cluster.canSend(q, in.Knobs) && !cluster.hasSpareNode(q) {
			p.needSpareNode(cluster, q)
		}
		return
	}
	p.command(&catalog.AddReplica{TableID: q.table.ID, Shard: q.index, NodeID: to, Replaces: replaces, Why: why})
	cluster.copying(q, cluster.nodes[to], why)
	cluster.nodes[to].replicas++
	cluster.nodes[to].bytes += q.SizeBytes
}

// victim picks the replica that should go before anything else happens: one that can never come back, or the least useful
// one of too many. A last replica never goes.
func (cluster *clusterState) victim(q *shardView, tooMany bool) (track.Replica, bool) {
	if len(q.Replicas) < 2 || !tooMany && !slices.ContainsFunc(q.Replicas, cluster.lost) {
		return track.Replica{}, false
	}
	best, rank := track.Replica{}, 0
	for _, r := range q.Replicas {
		score := cluster.uselessness(q, r)
		if best.ID == 0 || score > rank {
			best, rank = r, score
		}
	}
	return best, true
}

// uselessness ranks the replicas of a shard for removal.
//
// The highest score goes first. The conditions are listed from least to most important, and each
// has a bit of its own, so it outweighs all earlier ones together.
func (cluster *clusterState) uselessness(q *shardView, r track.Replica) int {
	n, score := cluster.nodes[r.NodeID], 0
	replaced := slices.ContainsFunc(q.Replicas, func(o track.Replica) bool { return o.Replaces == r.ID })
	for i, is := range []bool{r.ID != q.Leader.ID, cluster.neighbours(q, r) > 0, n != nil && n.State != catalog.NodeActive, !r.CaughtUp, replaced, cluster.gone(r), cluster.lost(r)} {
		if is {
			score |= 1 << (i + 20)
		}
	}
	if n != nil {
		score += min(n.replicas, 1<<19) // among equals, the one on the fullest node
	}
	return score
}

// othersWork reports whether all replicas except replicaID have caught up. It is
// the precondition for giving up a healthy replica. Pass 0 to check all of them.
func (q *shardView) othersWork(replicaID int64) bool {
	return !slices.ContainsFunc(q.Replicas, func(r track.Replica) bool { return r.ID != replicaID && !r.CaughtUp })
}

// counted ends changes of replica counts that all shards have followed.
func (p *Plan) counted(cluster *clusterState) {
	for _, t := range cluster.recounted {
		pending := func(q catalog.Shard) bool {
			return len(q.Replicas) > 0 && len(q.Replicas) != int(t.ReplicaCount) || q.Changing()
		}
		if !slices.ContainsFunc(t.Shards, pending) {
			p.command(&catalog.ReplicaCountDone{TableID: t.ID})
		}
	}
}

// silence records which nodes fell silent, and which are back.
//
// A node that holds replicas and has been silent for the repair delay is added to p.Ask. Its
// replicas are replaced only if that direct call fails as well.
func (p *Plan) silence(cluster *clusterState, in Input) {
	for _, n := range cluster.state.Nodes() {
		v := cluster.nodes[n.ID]
		switch {
		case n.State == catalog.NodeReplaced || in.Young:
		case v.alive && n.AwaySinceUnixSec != 0:
			p.command(&catalog.NoteAway{NodeID: n.ID})
		case !v.alive && n.AwaySinceUnixSec == 0:
			p.command(&catalog.NoteAway{NodeID: n.ID, UnixSec: in.NowUnixSec})
		case !v.alive && away(n, in.NowUnixSec) >= in.Knobs.RepairDelay:
			if len(cluster.state.TablesOn(n.ID)) > 0 {
				p.Ask = append(p.Ask, n)
			}
		}
	}
}
