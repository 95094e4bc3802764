package reconcile

import (
	"iter"
	"slices"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
)

// maxTransfers limits the leadership transfers planned at once, since each leaves its shard without
// a leader for some milliseconds. In a large cluster, balancing raises the limit to one per four
// nodes.
const maxTransfers = 16

// arrange plans changes of membership and leadership. At level freezed or below, and while this
// leader is still waiting for reports, it only observes. Repairs and drains are planned before
// balancing, so they get the limited copy slots first.
func (p *Plan) arrange(cluster *clusterState, in Input) {
	s := cluster.state
	p.silence(cluster, in)
	for _, q := range cluster.active {
		for _, id := range q.differing {
			p.Differ = append(p.Differ, replicaID{shardID{q.table.ID, q.index}, id})
		}
	}
	if s.Settings.Level <= catalog.LevelFreezed || in.Young {
		return
	}
	p.members(cluster, in)
	p.counted(cluster)
	p.evacuate(cluster)
	switch {
	case s.Settings.Level == catalog.LevelSteady:
		p.shift(cluster, relief(cluster, in.Knobs, (*shardView).isChild))
	case !in.Paused && cluster.calm():
		p.balance(cluster, in)
	}
}

// calm reports whether balancing may run: every node with replicas is alive, none waits for its
// predecessor's disk, and all copies in progress are for balancing. Moves made while a node is
// missing would have to be undone when it returns.
func (cluster *clusterState) calm() bool {
	for _, n := range cluster.nodes {
		if n.State != catalog.NodeReplaced && !n.alive && n.replicas > 0 || n.waits {
			return false
		}
	}
	return cluster.copies == cluster.balancing
}

// evacuate takes the leaders off nodes that are drained or relieved.
func (p *Plan) evacuate(cluster *clusterState) {
	var shards []*shardView
	for _, q := range cluster.active {
		if n := cluster.nodes[q.Leader.NodeID]; q.LeaderUp && n != nil && !n.leads() {
			shards = append(shards, q)
		}
	}
	if len(shards) > 0 {
		p.shift(cluster, placement.Evacuation(cluster.forLeaders(slices.Values(shards)), maxTransfers))
	}
}

// balance evens out replicas, and leaders only after all copies have finished, since the placement
// of replicas determines where leaders can go. Planning visits every shard, so it is skipped until
// at least half of the allowed moves are free.
func (p *Plan) balance(cluster *clusterState, in Input) {
	if cluster.even || 2*cluster.balancing > in.Knobs.BalanceMoves {
		return
	}
	moves := placement.Replicas(cluster.forReplicas(), in.Knobs.BalanceMoves-cluster.balancing)
	switch {
	case len(moves) > 0 && in.Wary:
		p.found = foundUneven
	case len(moves) > 0:
		for _, m := range moves {
			p.moveReplica(cluster, cluster.find(m), m, in)
		}
	case cluster.copies == 0 && in.Resting():
		p.balanceLeaders(cluster, in)
	}
}

// balanceLeaders spreads the leaders of busy shards, and then evens out the numbers with the others.
func (p *Plan) balanceLeaders(cluster *clusterState, in Input) {
	moves := relief(cluster, in.Knobs, anyShard)
	if len(moves) > 0 {
		p.found = foundBusy
	} else {
		moves = placement.Leaders(cluster.forIdleLeaders(), max(maxTransfers, len(cluster.nodes)/4))
	}
	switch {
	case len(moves) == 0:
		cluster.even, p.found = true, foundEven
	case in.Wary:
		p.found = foundUneven
	default:
		p.shift(cluster, moves)
	}
}

// forIdleLeaders is the cluster state for evening out the numbers of leaders. Those of busy shards
// count, but stay where relief has put them: otherwise each rule could undo the other's moves. So do those
// that are sending a snapshot.
func (cluster *clusterState) forIdleLeaders() placement.Picture {
	out := cluster.forLeaders(cluster.all)
	for i := range out.Shards {
		q := &out.Shards[i]
		if v := &cluster.table(q.Table).shards[q.Index]; cluster.knobs.halfBusy(v.Writes) || v.SendsSnapshot() {
			q.Nodes = []int64{q.Leader}
		}
	}
	return out
}

// forReplicas is the cluster state for balancing replicas, among the nodes in service.
func (cluster *clusterState) forReplicas() placement.Picture {
	out, shards := placement.Picture{Full: map[int64]bool{}}, 0
	for id, n := range cluster.nodes {
		if n.leads() {
			out.Nodes, out.Full[id] = append(out.Nodes, n.asPlacement()), n.full
		}
		shards += n.leaders
	}
	out.Shards = make([]placement.Shard, 0, shards)
	for q := range cluster.all {
		if q.table.Live() {
			out.Shards = append(out.Shards, q.planned)
		}
	}
	return out
}

// forReplicas returns the shard as the balancer should see it. A move in progress counts as
// finished; otherwise each round would correct the same imbalance again.
func (q *shardView) forReplicas() placement.Shard {
	out := placement.Shard{Table: q.table.ID, Index: q.index, Nodes: make([]int64, 0, len(q.p.Replicas)), Pinned: !q.movable()}
	for _, r := range q.p.Replicas {
		replaced := slices.ContainsFunc(q.p.Replicas, func(o catalog.Replica) bool { return o.Replaces == r.ID && !o.Leaving })
		if !r.Leaving && !(replaced && out.Pinned) {
			out.Nodes = append(out.Nodes, r.NodeID)
		}
	}
	return out
}

// forLeaders is the cluster state for moving the leaders of some shards: it has the replicas that could lead now.
func (cluster *clusterState) forLeaders(shards iter.Seq[*shardView]) placement.Picture {
	out := placement.Picture{NoLeaders: map[int64]bool{}}
	for id, n := range cluster.nodes {
		if n.State != catalog.NodeReplaced && n.alive {
			out.Nodes, out.NoLeaders[id] = append(out.Nodes, n.asPlacement()), !n.leads()
		}
	}
	for q := range shards {
		if !q.LeaderUp || q.table.Status != catalog.StatusAvailable {
			continue
		}
		one := q.planned
		if one.Leader = q.Leader.NodeID; one.Pinned {
			one.Nodes = nil
			for _, r := range q.Replicas {
				if r.ID == q.Leader.ID || r.Settled() && r.CaughtUp {
					one.Nodes = append(one.Nodes, r.NodeID)
				}
			}
		}
		out.Shards = append(out.Shards, one)
	}
	return out
}

func (cluster *clusterState) find(m placement.Move) *shardView {
	return &cluster.table(m.Table).shards[m.Index]
}

// movable reports whether the balancer may touch the shard: it has the desired number of replicas,
// all are working, and no split or membership change is in progress.
func (q *shardView) movable() bool {
	return q.table.Status == catalog.StatusAvailable && q.LeaderUp && !q.held() && !q.p.Changing() && q.stray() == nil &&
		len(q.p.Replicas) == int(q.table.ReplicaCount) && q.othersWork(0)
}

// moveReplica starts a planned move if the limits on concurrent copies allow it. It only adds the
// new replica; the rules in members.go retire the old one once the new one votes.
func (p *Plan) moveReplica(cluster *clusterState, q *shardView, m placement.Move, in Input) {
	r, held := q.p.On(m.From)
	to, source := cluster.nodes[m.To], cluster.nodes[q.Leader.NodeID]
	if !held || !to.takes(in.Knobs) || source == nil || source.copies >= in.Knobs.CopiesPerNode || cluster.copies >= in.Knobs.Copies {
		return
	}
	p.command(&catalog.AddReplica{TableID: q.table.ID, Shard: q.index, NodeID: m.To, Replaces: r.ID, Why: catalog.ForBalance})
	cluster.copying(q, to, catalog.ForBalance)
}

// shift turns planned moves of leaders into requests.
func (p *Plan) shift(cluster *clusterState, moves []placement.Move) {
	for _, m := range moves {
		q := cluster.find(m)
		to, ok := q.p.On(m.To)
		from := cluster.nodes[m.From]
		if ok && from != nil && q.Leader.NodeID == m.From {
			p.Moves = append(p.Moves, Move{TableID: q.table.ID, Shard: q.index, Group: q.p.Group, From: from.Node, To: to, Soon: true})
		}
	}
}

// Balance is a dry run of balancing, regardless of the meta level. The leader moves assume that the
// replica moves have been carried out.
func Balance(s *catalog.State, v View) (replicas, leaders []placement.Move) {
	cluster := newPicture(s, v, Input{Knobs: Knobs{ShardWrites: DefaultKnobs(0).With(s).ShardWrites}})
	replicas = placement.Replicas(cluster.forReplicas(), maxPlanned)
	for _, m := range replicas {
		q := cluster.find(m)
		q.planned.Nodes[slices.Index(q.planned.Nodes, m.From)] = m.To
		if q.Leader.NodeID == m.From {
			q.Leader.NodeID = m.To
		}
	}
	if busy := relief(cluster, cluster.knobs, anyShard); len(replicas) == 0 && len(busy) > 0 {
		return nil, busy
	}
	return replicas, placement.Leaders(cluster.forIdleLeaders(), maxPlanned)
}

// maxPlanned bounds a plan that is only shown.
const maxPlanned = 10000
