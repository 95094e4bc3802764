package placement

import (
	"cmp"
	"slices"
)

// Shard is one shard as balancing sees it.
type Shard struct {
	Table, Index int32
	Nodes        []int64 // of its replicas
	Leader       int64   // one of Nodes; 0: nobody leads, and nobody is moved
	Pinned       bool    // its replicas count, but stay where they are
}

// Move is one step of balancing: the leader, or a replica, goes from one node to another.
type Move struct {
	Table, Index int32
	From, To     int64
}

// Picture is a cluster to be balanced. Counts are derived from the shards, not taken from the nodes.
// Shards with nodes that are not in Nodes are left alone where those are concerned.
type Picture struct {
	Nodes  []Node
	Shards []Shard
	// NoLeaders are nodes that should lead nothing.
	NoLeaders map[int64]bool
	// Full are nodes that take no further replica.
	Full map[int64]bool
}

// Replicas plans at most limit moves of replicas that spread shards over zones and even replicas out over nodes. Each
// step lowers, in this order, the number of pairs of replicas that share a zone, and the sum of squares of the replicas
// per node; so a cluster that carries out the steps comes to rest.
func Replicas(p Picture, limit int) []Move {
	b := newBalancer(p)
	for _, q := range b.crowded {
		for len(b.moves) < limit && b.spreadZones(q) {
		}
	}
	for len(b.moves) < limit && b.evenReplicas() {
	}
	return b.moves
}

// balancer simulates moves on a copy of a Picture, so that each move takes the earlier ones into
// account. Building it takes one pass over the shards; a move then examines only the nodes and the
// shards of a few of them.
type balancer struct {
	nodes   map[int64]*member
	order   []*member // all of them, as the last step has sorted them
	open    []int     // the zones in which some node takes replicas
	crowded []*Shard  // that had two replicas in one zone at first
	moves   []Move
}

// member is a node with what it carries after the steps so far.
type member struct {
	id      int64
	zone    int
	shards  []*Shard // of which it has a replica
	leaders int
	mayLead bool
	full    bool
}

func newBalancer(p Picture) *balancer {
	b, zones := &balancer{nodes: make(map[int64]*member, len(p.Nodes))}, zoneNumbers{}
	room := 4 * len(p.Shards) / max(1, len(p.Nodes)) // for the usual three replicas, and some unevenness
	for _, n := range p.Nodes {
		m := &member{id: n.ID, zone: zones.of(n), shards: make([]*Shard, 0, room), mayLead: !p.NoLeaders[n.ID], full: p.Full[n.ID]}
		b.nodes[n.ID], b.order = m, append(b.order, m)
		if !m.full && !slices.Contains(b.open, m.zone) {
			b.open = append(b.open, m.zone)
		}
	}
	shards := slices.Clone(p.Shards)
	for i := range shards {
		b.add(&shards[i])
	}
	return b
}

func (b *balancer) add(q *Shard) {
	zones, crowded := make([]int, 0, 8), false
	for _, id := range q.Nodes {
		n := b.nodes[id]
		if n == nil {
			continue
		}
		n.shards = append(n.shards, q)
		if id == q.Leader {
			n.leaders++
		}
		crowded = crowded || slices.Contains(zones, n.zone)
		zones = append(zones, n.zone)
	}
	if crowded && !q.Pinned {
		b.crowded = append(b.crowded, q)
	}
}

// sortBy lists the nodes with the most of something first. Ties go by id: the order of the input does not matter.
func (b *balancer) sortBy(count func(*member) int) []*member {
	slices.SortFunc(b.order, func(x, y *member) int { return cmp.Or(count(y)-count(x), cmp.Compare(x.id, y.id)) })
	return b.order
}

func (n *member) replicas() int { return len(n.shards) }

func (b *balancer) moveReplica(q *Shard, from, to *member) {
	q.Nodes = slices.Clone(q.Nodes) // it is the picture's
	q.Nodes[slices.Index(q.Nodes, from.id)] = to.id
	from.shards = slices.DeleteFunc(from.shards, func(o *Shard) bool { return o == q })
	to.shards = append(to.shards, q)
	b.moves = append(b.moves, Move{q.Table, q.Index, from.id, to.id})
}

// spreadZones moves a replica that shares its zone with another of q to the emptiest node in a zone with fewer of them.
func (b *balancer) spreadZones(q *Shard) bool {
	for _, id := range q.Nodes {
		from := b.nodes[id]
		if from == nil {
			continue
		}
		neighbours := b.inZone(q, from.zone, id)
		better := func(zone int) bool { return b.inZone(q, zone, id) < neighbours }
		if neighbours == 0 || !slices.ContainsFunc(b.open, better) {
			continue
		}
		for _, to := range slices.Backward(b.sortBy((*member).replicas)) {
			if !to.full && !slices.Contains(q.Nodes, to.id) && better(to.zone) {
				b.moveReplica(q, from, to)
				return true
			}
		}
	}
	return false
}

// inZone counts the replicas of a shard in a zone, but for the one on node except.
func (b *balancer) inZone(q *Shard, zone int, except int64) int {
	n := 0
	for _, id := range q.Nodes {
		if o := b.nodes[id]; id != except && o != nil && o.zone == zone {
			n++
		}
	}
	return n
}

// evenReplicas moves a replica from a node with many to one with at least two fewer, without making
// any zone worse. With a difference of one, the move would only swap the two counts and balancing
// would never end. It returns false if no move is possible.
func (b *balancer) evenReplicas() bool {
	nodes := b.sortBy((*member).replicas)
	for _, from := range nodes {
		byZone := map[int][]*Shard{} // where zones differ in size, hundreds of emptier nodes can take nothing
		for _, to := range slices.Backward(nodes) {
			if from.replicas()-to.replicas() < 2 {
				break
			}
			if _, known := byZone[to.zone]; !known {
				byZone[to.zone] = b.movableTo(from, to.zone)
			}
			if q := mostUneven(byZone[to.zone], from, to); q != nil {
				b.moveReplica(q, from, to)
				return true
			}
		}
	}
	return false
}

// movableTo lists the shards whose replica on a node may go to a zone.
func (b *balancer) movableTo(from *member, zone int) (shards []*Shard) {
	for _, q := range from.shards {
		if n := b.inZone(q, zone, from.id); !q.Pinned && (n == 0 || n <= b.inZone(q, from.zone, from.id)) {
			shards = append(shards, q)
		}
	}
	return shards
}

// mostUneven picks, of the shards that node to can take, one of the table that is most uneven between the two; nil if there
// is none.
func mostUneven(shards []*Shard, from, to *member) (best *Shard) {
	if len(shards) == 0 || to.full {
		return nil
	}
	surplus := make(map[int32]int, len(from.shards)+len(to.shards))
	for _, q := range from.shards {
		surplus[q.Table]++
	}
	for _, q := range to.shards {
		surplus[q.Table]--
	}
	for _, q := range shards {
		if !slices.Contains(q.Nodes, to.id) && (best == nil || surplus[q.Table] > surplus[best.Table]) {
			best = q
		}
	}
	return best
}
