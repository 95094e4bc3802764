package reconcile

import (
	"fmt"
	"slices"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// inZone returns the number of replicas of q in a zone, and how many of them are on nodes that can take new
// replicas.
func (cluster *clusterState) inZone(q *shardView, zone string) (all, usable int) {
	for _, r := range q.p.Replicas {
		if n := cluster.nodes[r.NodeID]; n != nil && n.Zone == zone {
			all++
			if n.usable() {
				usable++
			}
		}
	}
	return all, usable
}

// neighbours returns the number of other replicas of q in the same zone as r. It returns 0 if r's node has no
// zone.
func (cluster *clusterState) neighbours(q *shardView, r track.Replica) int {
	n := cluster.nodes[r.NodeID]
	if n == nil || n.Zone == "" {
		return 0
	}
	all, _ := cluster.inZone(q, n.Zone)
	return all - 1
}

// huddled returns a replica that shares its zone with other replicas of the shard, and could move to a free
// node in a zone with fewer of them. It prefers a follower.
func (cluster *clusterState) huddled(q *shardView) (worst track.Replica, found bool) {
	most := 0
	for _, r := range q.Replicas {
		if n := cluster.neighbours(q, r); n > most || n == most && worst.ID == q.Leader.ID {
			worst, most = r, n
		}
	}
	if most == 0 {
		return worst, false
	}
	for zone, nodes := range cluster.usable {
		if all, taken := cluster.inZone(q, zone); taken < nodes && (zone == "" || all < most) {
			return worst, true
		}
	}
	return worst, false
}

// describeHuddle describes a shard that has several replicas in one zone and is waiting for one of them to be
// moved to another zone. It returns "" for any other shard.
func (cluster *clusterState) describeHuddle(q *shardView) string {
	r, found := cluster.huddled(q)
	if !found {
		return ""
	}
	return fmt.Sprintf("%d of its replicas are in zone %s; one will be moved to another zone",
		cluster.neighbours(q, r)+1, cluster.nodes[r.NodeID].Zone)
}

// worthHandover is the shard size above which copying between zones costs more than a leader transfer.
const worthHandover = 32 << 20

// copyNearby plans a leader transfer into the zone of a new replica, so that the leader does not have to send
// the snapshot across zones. Adding the replica does not wait for the transfer. No transfer is planned if the
// new leader's node would have a worse rank or is short of CPU.
func (p *Plan) copyNearby(cluster *clusterState, q *shardView, added track.Replica) {
	from, zone := cluster.nodes[q.Leader.NodeID], cluster.nodes[added.NodeID].Zone
	if zone == "" || zone == from.Zone || q.SizeBytes < worthHandover || q.SendsSnapshot() {
		return
	}
	at := slices.IndexFunc(q.Replicas, func(r track.Replica) bool {
		n := cluster.nodes[r.NodeID]
		return n != nil && n.Zone == zone && r.Settled() && r.CaughtUp && n.leads() && n.rank(q) <= from.rank(q) && n.usage.Strained == 0
	})
	if at >= 0 {
		p.Moves = append(p.Moves, Move{TableID: q.table.ID, Shard: q.index, Group: q.p.Group, From: from.Node, To: q.Replicas[at].Replica, Soon: true})
	}
}

// Indispensable returns, for each zone, the number of shards that would lose their quorum if that zone
// failed. It ignores configurations that are not meant to survive a zone failure: clusters with one zone, and
// tables with fewer than three replicas.
func Indispensable(s *catalog.State) map[string]int {
	shards := map[string]int{}
	for _, n := range s.Nodes() {
		if n.State != catalog.NodeReplaced && n.Zone != "" {
			shards[n.Zone] = 0
		}
	}
	for _, t := range s.Tables() {
		if len(shards) < 2 || !t.Live() || t.ReplicaCount < 3 {
			continue
		}
		for i := range t.Shards {
			held, staying := map[string]int{}, destinations(&t.Shards[i], func(r catalog.Replica) bool { return r.Voting })
			for _, id := range staying {
				if n := s.Node(id); n != nil && n.Zone != "" {
					held[n.Zone]++
				}
			}
			for zone, count := range held {
				if count > 1 && 2*count >= len(staying) {
					shards[zone]++
				}
			}
		}
	}
	return shards
}

// destinations returns the nodes on which a shard's replicas will be once the moves in progress have finished.
// Only replicas for which the given predicate returns true are considered. Among those, it skips each replica
// that is leaving or is being replaced by another of them.
func destinations(p *catalog.Shard, counts func(catalog.Replica) bool) []int64 {
	nodes := make([]int64, 0, len(p.Replicas))
	for _, r := range p.Replicas {
		replaced := slices.ContainsFunc(p.Replicas, func(o catalog.Replica) bool { return o.Replaces == r.ID && !o.Leaving && counts(o) })
		if counts(r) && !r.Leaving && !replaced {
			nodes = append(nodes, r.NodeID)
		}
	}
	return nodes
}
