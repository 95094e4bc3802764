package placement

import "slices"

const (
	// emptyReplica is the weight of an empty replica in bytes, which accounts for its memory and open files. As
	// a result, small shards are balanced by count.
	emptyReplica = 256 << 20
	// sizeNoise is the fraction by which the nodes' data sizes may differ without causing a move. Compactions
	// change the sizes constantly.
	sizeNoise = 0.1
)

// weigh converts a size in bytes into the equivalent number of empty replicas, scaled by the size of the
// node's disk.
func (n *Node) weigh(bytes int64) float64 {
	if n.Disk == 0 {
		return 0
	}
	return float64(bytes) / emptyReplica / n.Disk
}

// fill measures how full the node is: its number of replicas plus the weight of its data relative to its disk
// size.
func (n *Node) fill() float64 { return float64(n.Replicas) + n.weigh(n.Bytes) }

// evens reports whether moving a replica of the given size would improve the balance between two nodes. After
// the move, the target node must be clearly less full than the source node was before the move. Without this
// condition, the balancer could move replicas back and forth forever.
func evens(from, to *member, bytes int64) bool {
	added := 1 + to.weigh(bytes)
	return to.fill()+added+max(added/2, sizeNoise*from.weigh(from.Bytes)) <= from.fill()
}

// evenSpace plans the move of one replica from a full node to an emptier node. It returns false if no move is
// possible.
func (b *balancer) evenSpace() bool {
	nodes := b.sortBy((*member).fill)
	for _, from := range nodes {
		// Cache the movable shards per zone. If zones differ in size, there may be hundreds of emptier nodes that
		// cannot take any of them.
		byZone := map[int][]*Shard{}
		for _, to := range slices.Backward(nodes) {
			if !evens(from, to, 0) {
				break
			}
			if _, known := byZone[to.zone]; !known {
				byZone[to.zone] = slices.DeleteFunc(slices.Clone(from.shards), func(q *Shard) bool { return !b.mayGo(q, from, to) })
			}
			if q := b.mostUneven(byZone[to.zone], from, to); q != nil {
				b.moveReplica(q, from, to, Fuller)
				return true
			}
		}
	}
	return false
}

// mostUneven picks a shard to move from one node to another. Among the shards that the target node can take, it
// picks one from the table that is most unevenly distributed between the two nodes. It returns nil if no shard
// can be moved.
func (b *balancer) mostUneven(shards []*Shard, from, to *member) (best *Shard) {
	var surplus map[int32]int
	for _, q := range shards {
		if !b.bears(to, q.loadOn(from)) || !evens(from, to, q.Bytes) || !to.takes(q) || q.Leader == from.ID && to.rank(q) > from.rank(q) {
			continue
		}
		if best == nil {
			best, surplus = q, surplusByTable(from, to)
		}
		if surplus[q.Table] > surplus[best.Table] {
			best = q
		}
	}
	return best
}

// surplusByTable returns, for each table, the number of replicas on the source node minus the number on the
// target node.
func surplusByTable(from, to *member) map[int32]int {
	surplus := make(map[int32]int, len(from.shards)+len(to.shards))
	for _, q := range from.shards {
		surplus[q.Table]++
	}
	for _, q := range to.shards {
		surplus[q.Table]--
	}
	return surplus
}
