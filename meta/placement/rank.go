package placement

import (
	"cmp"
	"slices"
)

// The components of a rank. Each outweighs all earlier components combined.
const (
	rankElsewhere = 1 << iota
	rankImpaired
	rankOutOfService
)

// in reports whether the node is in one of the zones. An empty list matches every node.
func (n *Node) in(zones []string) bool { return len(zones) == 0 || slices.Contains(zones, n.Zone) }

// Rank rates how suitable the node is for leading a shard whose preferred zones are leaderZones. A lower rank is
// better, and 0 is the best. A shard should be led by the replica on the node with the lowest rank, regardless
// of load.
func (n *Node) Rank(leaderZones []string, inService bool) (rank int) {
	if !inService {
		return rankOutOfService
	}
	if n.Impaired {
		rank += rankImpaired
	}
	if !n.in(leaderZones) {
		rank += rankElsewhere
	}
	return rank
}

func (n *member) rank(q *Shard) int { return n.Rank(q.LeaderZones, n.mayLead) }

// Evacuation plans leader transfers to nodes that have a better (lower) Rank than the current leader's node. It
// plans no other moves, and at most the given number of transfers. Leader counts are read from each node's
// Leaders field, so the Picture only has to contain the affected shards.
func Evacuation(p Picture, limit int) []Move {
	b := newBalancer(p)
	for _, n := range p.Nodes {
		b.nodes[n.ID].Leaders = n.Leaders
	}
	b.evacuate(limit)
	return b.leaders
}

// evacuate plans leader transfers to followers on nodes of a lower rank. Among equally ranked nodes it
// prefers the one with the fewest leaders.
func (b *balancer) evacuate(limit int) {
	for _, from := range b.sortBy((*member).led) {
		for _, q := range from.shards {
			if q.Leader != from.ID || from.rank(q) == 0 || len(b.leaders) >= limit {
				continue
			}
			to := slices.MinFunc(slices.AppendSeq([]*member{from}, b.successors(q, from)), func(x, y *member) int {
				return cmp.Or(x.rank(q)-y.rank(q), x.Leaders-y.Leaders)
			})
			switch {
			case to.rank(q) == from.rank(q):
			case !from.mayLead:
				b.moveLeader(q, to, OutOfService)
			case from.Impaired && !to.Impaired:
				b.moveLeader(q, to, Impaired)
			default:
				b.moveLeader(q, to, PreferredZone)
			}
		}
	}
}

// reachPreferredZones moves a replica into a preferred leader zone for each shard that has no replica there.
// This is necessary when there are more zones than replicas.
func (b *balancer) reachPreferredZones(limit int) {
	for i := 0; i < len(b.shards) && len(b.replicas) < limit; i++ {
		q := &b.shards[i]
		there := func(id int64) bool { return b.nodes[id] == nil || b.nodes[id].in(q.LeaderZones) }
		if len(q.LeaderZones) == 0 || q.Pinned || slices.ContainsFunc(q.Nodes, there) {
			continue
		}
		var to *member
		for _, n := range b.order {
			if n.rank(q) == 0 && n.takes(q) && (to == nil || n.fill() < to.fill()) {
				to = n
			}
		}
		if to == nil {
			continue
		}
		if from := b.giver(q, to); from != nil {
			b.moveReplica(q, from, to, PreferredZone)
		}
	}
}
