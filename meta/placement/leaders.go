package placement

import (
	"iter"
	"slices"
)

// Leaders plans about limit moves of leaders that even them out: a chain of moves is not cut. Each step lowers the sum of
// squares of the leaders per node, or takes a leader from a node that should have none, so a cluster that carries out the steps
// comes to rest: then no node leads two more than another that could take one of its leaders, directly or by passing one on.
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

// evenLeaders finds the shortest way from a node with many leaders to one with at least two fewer, over nodes that take a
// leader and pass another one on, and moves the leaders along it.
func (b *balancer) evenLeaders() bool {
	nodes := b.sortBy((*member).led)
	// All searches share it: what was of no use to one node is of none to those that lead fewer.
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
