package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// NodeStatus is a replica server with what it carries.
type NodeStatus struct {
	*catalog.Node
	Alive        bool
	Replicas     int // those on their way out included: they may still vote
	Leaders      int
	Copies       int // replicas being copied to or from it
	Stuck        int // while drained: of its replicas, how many have no other node to go to
	StuckLeaders int // of its leaders, how many no other replica can take over from
	Needed       int // while relieved: shards that cannot spare its replica yet
}

// Nodes surveys the replica servers that were not replaced, by address.
func Nodes(s *catalog.State, v View) []NodeStatus {
	cluster := newPicture(s, v, Input{})
	held, stuck, stuckLeaders := map[int64]int{}, map[int64]int{}, map[int64]int{}
	needed := map[string]int{}
	for q := range cluster.all {
		if slices.ContainsFunc(q.p.Replicas, cluster.relieved) {
			for _, need := range cluster.needs(q) {
				if !need.Always {
					needed[need.Node]++
				}
			}
		}
		for _, r := range q.p.Replicas {
			held[r.NodeID]++
			if n := cluster.nodes[r.NodeID]; n != nil && n.State == catalog.NodeDraining && !cluster.hasRoom(q) {
				stuck[r.NodeID]++
			}
		}
		if q.LeaderUp && q.table.Live() && !cluster.hasSuccessor(q) {
			stuckLeaders[q.Leader.NodeID]++
		}
	}
	var out []NodeStatus
	for _, n := range s.Nodes() {
		if n.State == catalog.NodeReplaced {
			continue
		}
		v := cluster.nodes[n.ID]
		out = append(out, NodeStatus{Node: n, Alive: v.alive, Replicas: held[n.ID], Leaders: v.leaders, Copies: v.copies,
			Stuck: stuck[n.ID], StuckLeaders: stuckLeaders[n.ID]})
		if n.State == catalog.NodeRelieved {
			out[len(out)-1].Needed = needed[n.RPCAddress]
		}
	}
	return out
}

// relieved reports whether the replica's node has been asked to give up its leaders, ahead of a restart.
func (cluster *clusterState) relieved(r catalog.Replica) bool {
	n := cluster.nodes[r.NodeID]
	return n != nil && n.State == catalog.NodeRelieved
}

// hasSuccessor reports whether the shard has another settled replica on a node that may lead.
func (cluster *clusterState) hasSuccessor(q *shardView) bool {
	for _, r := range q.Replicas {
		if n := cluster.nodes[r.NodeID]; r.ID != q.Leader.ID && r.Settled() && n != nil && n.leads() {
			return true
		}
	}
	return false
}

// hasRoom reports whether some node could take a further replica of the shard, ignoring the limits
// on concurrent copies. A shard whose membership is changing, or that has a replica to spare, also
// counts, so that a drain is not reported as stuck while it uses the last free node.
func (cluster *clusterState) hasRoom(q *shardView) bool {
	for id, n := range cluster.nodes {
		if _, holds := q.p.On(id); !holds && n.leads() && !n.full {
			return true
		}
	}
	return q.p.Changing() || q.voters() > int(q.table.ReplicaCount)
}

// Trouble is a shard that is not as it should be, with what is done about it or what it waits for.
type Trouble struct {
	TableID, Shard int32
	NoLeader       bool
	Text           string
	Code           ops.TroubleCode
}

// Troubles lists the unhealthy shards of all tables that have finished creation, dropped ones
// included. It works on a cluster state of its own and may run concurrently with the loop.
func Troubles(s *catalog.State, v View, k Knobs, nowUnixSec int64) []Trouble {
	cluster := newPicture(s, v, Input{Knobs: k, NowUnixSec: nowUnixSec})
	var out []Trouble
	for q := range cluster.all {
		if !q.table.Made() {
			continue
		}
		if text, code := cluster.trouble(q, k, nowUnixSec); text != "" {
			if !q.table.Live() {
				text = fmt.Sprintf("in the dropped table %q: %s", q.table.Name, text)
			}
			out = append(out, Trouble{
				TableID: q.table.ID, Shard: q.index, NoLeader: !q.LeaderUp, Text: text, Code: code,
			})
		}
	}
	return out
}

// trouble describes the most important problem of a shard, or returns "" if it is healthy.
func (cluster *clusterState) trouble(q *shardView, k Knobs, now int64) (string, ops.TroubleCode) {
	if !q.LeaderUp {
		return cluster.leaderless(q)
	}
	if text := cluster.pending(q); text != "" {
		return text, ops.TroubleOther
	}
	for _, r := range q.Replicas {
		if !r.CaughtUp {
			return cluster.missing(q, r, k, now)
		}
	}
	if q.unclear {
		text := fmt.Sprintf("replicas %v do not hold the same records, and no majority shows which is correct: keep "+
			"their directories, compare them with `replica.checksum`, and drain the node that has the incorrect replica",
			q.differing)
		return text, ops.TroubleOther
	}
	if voters, want := q.voters(), int(q.table.ReplicaCount); voters != want {
		text := fmt.Sprintf("%d replicas, %d wanted", voters, want)
		switch {
		case voters > want:
		case !cluster.hasSpareNode(q):
			return text + ": " + ops.NoNode, ops.TroubleNoNode
		case q.held():
			text += ": " + waitsForSplit
		case cluster.copies > 0:
			text += ": " + waitsForCopies
		}
		return text, ops.TroubleOther
	}
	return cluster.describeHuddle(q), ops.TroubleOther
}

// pending describes a shard's unfinished writes, split or membership change, or returns "" if it has none.
func (cluster *clusterState) pending(q *shardView) string {
	if q.Stalled > 0 {
		return cluster.stalled(q)
	}
	if why := Unserved(q.p, q.View); why != "" {
		return "its split is stuck: " + why
	}
	for _, r := range q.Replicas {
		switch {
		case r.Leaving:
			return fmt.Sprintf("replica %d on %s is being removed", r.ID, cluster.state.AddressOf(r.NodeID))
		case !r.Voting && (!r.NodeUp || r.Doubted):
			return fmt.Sprintf("replica %d is being added on %s (%s), but is %s",
				r.ID, cluster.state.AddressOf(r.NodeID), r.Why, cluster.condition(r))
		case !r.Voting && r.Lag != nil:
			return fmt.Sprintf("replica %d is being added on %s (%s): %s", r.ID, cluster.state.AddressOf(r.NodeID), r.Why, r.Lag)
		case !r.Voting:
			return fmt.Sprintf("replica %d is being added on %s (%s): %s, index %d of %d",
				r.ID, cluster.state.AddressOf(r.NodeID), r.Why, strings.ToLower(r.State.String()), r.Applied, q.LeaderApplied())
		}
	}
	return ""
}

// stalled describes a shard whose leader commits nothing, with the replicas that fail to help it.
func (cluster *clusterState) stalled(q *shardView) string {
	text := fmt.Sprintf("cannot commit: no write has completed for %s; its leader is on %s", q.Stalled,
		cluster.state.AddressOf(q.Leader.NodeID))
	for _, r := range q.Replicas {
		if r.Voting && !r.CaughtUp {
			text += "; " + cluster.describe(r)
		}
	}
	return text
}

// missing says what becomes of a replica that has not caught up.
func (cluster *clusterState) missing(q *shardView, r track.Replica, k Knobs, now int64) (string, ops.TroubleCode) {
	n := cluster.nodes[r.NodeID]
	text := cluster.describe(r)
	switch {
	case r.NodeUp && (r.State == arion.ReplicaState_FAILED || (cluster.lost(r) && !q.canRetire(r))):
		awaited, code := cluster.awaited(q, r, k)
		return text + "; " + awaited, code
	case n == nil || n.lost || r.NodeUp || cluster.network.CutOff[n.ID]:
	case !cluster.hasRoom(q):
		return text + ", and " + ops.NoSpareNode, ops.TroubleNoNode
	case away(n.Node, now) < k.RepairDelay:
		left := (k.RepairDelay - away(n.Node, now)).Round(time.Second)
		text += fmt.Sprintf(", and will be replaced after %s (%s left)", k.RepairDelay, left)
	case cluster.copies > 0:
		text += "; " + waitsForCopies
	}
	return text, ops.TroubleOther
}

// describe names a replica that is not at work, with its condition.
func (cluster *clusterState) describe(r track.Replica) string {
	return fmt.Sprintf("replica %d on %s is %s", r.ID, cluster.state.AddressOf(r.NodeID), cluster.condition(r))
}

// condition is how a replica that should be at work is not.
func (cluster *clusterState) condition(r track.Replica) string {
	n := cluster.nodes[r.NodeID]
	switch {
	case n == nil || n.lost:
		return "lost together with its node's disk"
	case n.State == catalog.NodeReplaced:
		return "missing (the server started with an empty directory: is its disk mounted?)"
	case !r.NodeUp && cluster.network.CutOff[n.ID]:
		return "unreachable because the link to its zone is down"
	case !r.NodeUp || r.Doubted:
		return "unavailable because its node is down"
	case r.Outdated:
		return "closed because its node's directory was restored from an older copy"
	case r.Differs:
		return "inconsistent: it does not hold the same records as the others"
	case !r.Heard:
		return "not reported yet"
	case r.State == arion.ReplicaState_SERVING && r.Lag != nil:
		return "catching up: " + r.Lag.String()
	case r.State == arion.ReplicaState_SERVING:
		return "catching up"
	case r.StillVotes:
		return "damaged, but still voting (" + r.Error + ")"
	case r.RunsDamaged():
		return "damaged, but still running (" + r.Error + ")"
	case r.State == arion.ReplicaState_FAILED && r.Error != "":
		return "closed after a failure (" + r.Error + ")"
	case r.State == arion.ReplicaState_FAILED:
		return "closed after a failure"
	}
	return strings.ToLower(r.State.String())
}

// leaderless says why a shard has no leader, which is a matter of counting who could vote.
func (cluster *clusterState) leaderless(q *shardView) (string, ops.TroubleCode) {
	if entry, why := q.Stopped(); entry != 0 {
		return fmt.Sprintf("no leader: its replicas have stopped: %s; start them with the newest release, "+
			"or use `shard recover` to skip entry %d", why, entry), ops.TroubleOther
	}
	voters, there, cutOff, copies := 0, 0, 0, 0
	failed := 0
	var absent []string
	for _, r := range q.Replicas {
		if !r.Voting {
			continue
		}
		voters++
		if r.NodeUp && r.State == arion.ReplicaState_SERVING {
			there++
			continue
		}
		absent = append(absent, cluster.describe(r))
		switch {
		case r.Outdated:
			copies++
		case !r.NodeUp && cluster.network.CutOff[r.NodeID]:
			cutOff++
		case r.RunsDamaged():
			there++
		case r.NodeUp && r.State == arion.ReplicaState_FAILED:
			failed++
		}
	}
	text := fmt.Sprintf("no leader: %d of %d voting replicas are running", there, voters)
	if len(absent) > 0 {
		text += "; " + strings.Join(absent, "; ")
	}
	if cutOff > 0 && 2*(there+cutOff) > voters {
		return text + "; " + ops.MayServe, ops.TroubleMayServe
	}
	if 2*there > voters {
		return text + "; " + ops.Electing, ops.TroubleElecting
	}
	if 2*(there+failed) > voters {
		return text + "; " + ops.Reopens, ops.TroubleReopens
	}
	if 2*(voters-copies) <= voters { // nothing that comes back makes a majority any more
		text += "; first restore the most recent directories, if they exist; then `shard recover` continues from the " +
			"best copy"
		return text, ops.TroubleOther
	}
	text += fmt.Sprintf("; it will serve again once %d are running, or after `shard recover`, which may lose writes",
		voters/2+1)
	return text, ops.TroubleOther
}
