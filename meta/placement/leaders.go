package placement

import (
	"iter"
	"slices"
)

// Leaders plans transfers that even out the number of leaders per node. It may exceed limit in
// order to finish a chain of transfers. Each step empties a node that should not lead or lowers the
// sum of squares of the leader counts, so balancing terminates. At that point no node leads two
// shards more than any node that it can reach by a chain.
func Leaders(p Picture, limit int) []Move {
	b := newBalancer(p)
	b.evacuate(limit)
	for len(b.moves) < limit && b.evenLeaders() {
	}
	return b.moves
}

// Evacuation plans at most limit moves of leaders away from nodes that should lead nothing, and no others. It goes by the
// Leaders of the nodes, so the picture need only have the shards that are led there.
func Evacuation(p Picture, limit int) []Move {
	b := newBalancer(p)
	for _, n := range p.Nodes {
		b.nodes[n.ID].leaders = n.Leaders
	}
	b.evacuate(limit)
	return b.moves
}

func (n *member) led() int { return n.leaders }

func (b *balancer) moveLeader(q *Shard, to *member) {
	b.moves = append(b.moves, Move{q.Table, q.Index, q.Leader, to.id})
	b.nodes[q.Leader].leaders--
	to.leaders++
	q.Leader = to.id
}

// successors yields the nodes that may take q over from a node; none if that does not lead it.
func (b *balancer) successors(q *Shard, from *member) iter.Seq[*member] {
	return func(yield func(*member) bool) {
		if q.Leader != from.id {
			return
		}
		for _, id := range q.Nodes {
			if n := b.nodes[id]; n != nil && n != from && n.mayLead && !yield(n) {
				return
			}
		}
	}
}

// evacuate gives the leaders of nodes that should have none to the followers that lead least.
func (b *balancer) evacuate(limit int) {
	for _, from := range b.sortBy((*member).led) {
		for _, q := range from.shards {
			if from.mayLead || len(b.moves) >= limit {
				break
			}
			if to := slices.Collect(b.successors(q, from)); len(to) > 0 {
				b.moveLeader(q, slices.MinFunc(to, func(x, y *member) int { return x.leaders - y.leaders }))
			}
		}
	}
}

// evenLeaders shifts one leader from a node with many to one with at least two fewer. The two may
// share no shard, so it looks for an augmenting path: every node in between gains one leader and
// gives up another. It returns false if there is no such path.
func (b *balancer) evenLeaders() bool {
	nodes := b.sortBy((*member).led)
	// The searches share their visited set. They start from nodes with ever fewer leaders, so a
	// node that was useless to one is useless to the later ones.
	via := map[*member]*Shard{}
	for _, from := range nodes {
		if from.leaders-nodes[len(nodes)-1].leaders < 2 {
			break
		}
		if _, seen := via[from]; seen || !from.mayLead {
			continue
		}
		if to := b.search(from, via); to != nil {
			for to != from {
				giver := b.nodes[via[to].Leader]
				b.moveLeader(via[to], to)
				to = giver
			}
			return true
		}
	}
	return false
}

// search goes breadth first from a node until it meets others with two leaders fewer, and returns the one with the fewest, or
// nil. It notes in via by which shard each node was reached.
func (b *balancer) search(from *member, via map[*member]*Shard) (best *member) {
	via[from] = nil
	for queue := []*member{from}; len(queue) > 0 && best == nil; queue = queue[1:] {
		for _, q := range queue[0].shards {
			for to := range b.successors(q, queue[0]) {
				if _, seen := via[to]; seen {
					continue
				}
				via[to], queue = q, append(queue, to)
				if from.leaders-to.leaders >= 2 && (best == nil || to.leaders < best.leaders) {
					best = to
				}
			}
		}
	}
	return best
}
