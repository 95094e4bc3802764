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
func (p *Plan) arrange(pic *picture, in Input) {
	s := pic.state
	p.silence(pic, in)
	for _, q := range pic.active {
		for _, id := range q.differing {
			p.Differ = append(p.Differ, replicaID{shardID{q.table.ID, q.index}, id})
		}
	}
	if s.Settings.Level <= catalog.LevelFreezed || in.Young {
		return
	}
	p.members(pic, in)
	p.counted(pic)
	p.evacuate(pic)
	if s.Settings.Level >= catalog.LevelLively && pic.calm() {
		p.balance(pic, in)
	} else if s.Settings.Level == catalog.LevelSteady {
		p.shift(pic, relief(pic, in.Knobs))
	}
}

// calm reports whether balancing may run: every node with replicas is alive, none waits for its
// predecessor's disk, and all copies in progress are for balancing. Moves made while a node is
// missing would have to be undone when it returns.
func (pic *picture) calm() bool {
	for _, n := range pic.nodes {
		if n.State != catalog.NodeReplaced && !n.alive && n.replicas > 0 || n.waits {
			return false
		}
	}
	return pic.copies == pic.balancing
}

// evacuate takes the leaders off nodes that are drained or relieved.
func (p *Plan) evacuate(pic *picture) {
	var shards []*shardView
	for _, q := range pic.active {
		if n := pic.nodes[q.Leader.NodeID]; q.LeaderUp && n != nil && !n.leads() {
			shards = append(shards, q)
		}
	}
	if len(shards) > 0 {
		p.shift(pic, placement.Evacuation(pic.forLeaders(slices.Values(shards)), maxTransfers))
	}
}

// balance evens out replicas, and leaders only after all copies have finished, since the placement
// of replicas determines where leaders can go. Planning visits every shard, so it is skipped until
// at least half of the allowed moves are free.
func (p *Plan) balance(pic *picture, in Input) {
	if pic.even || 2*pic.balancing > in.Knobs.BalanceMoves {
		return
	}
	moves := placement.Replicas(pic.forReplicas(), in.Knobs.BalanceMoves-pic.balancing)
	for _, m := range moves {
		p.moveReplica(pic, pic.find(m), m, in)
	}
	if len(moves) == 0 && pic.copies == 0 && in.Resting() {
		moves = placement.Leaders(pic.forLeaders(pic.all), max(maxTransfers, len(pic.nodes)/4))
		p.shift(pic, moves)
		pic.even = len(moves) == 0
	}
}

// forReplicas is the picture for balancing replicas, among the nodes in service.
func (pic *picture) forReplicas() placement.Picture {
	out, shards := placement.Picture{Full: map[int64]bool{}}, 0
	for id, n := range pic.nodes {
		if n.leads() {
			out.Nodes, out.Full[id] = append(out.Nodes, n.asPlacement()), n.full
		}
		shards += n.leaders
	}
	out.Shards = make([]placement.Shard, 0, shards)
	for q := range pic.all {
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

// forLeaders is the picture for moving the leaders of some shards: it has the replicas that could lead now.
func (pic *picture) forLeaders(shards iter.Seq[*shardView]) placement.Picture {
	out := placement.Picture{NoLeaders: map[int64]bool{}}
	for id, n := range pic.nodes {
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
				if r.ID == q.Leader.ID || r.Settled() && r.Follows {
					one.Nodes = append(one.Nodes, r.NodeID)
				}
			}
		}
		out.Shards = append(out.Shards, one)
	}
	return out
}

func (pic *picture) find(m placement.Move) *shardView { return &pic.table(m.Table).shards[m.Index] }

// movable reports whether the balancer may touch the shard: it has the desired number of replicas,
// all are working, and no split or membership change is in progress.
func (q *shardView) movable() bool {
	return q.table.Status == catalog.StatusAvailable && q.LeaderUp && !q.held() && !q.p.Changing() && q.stray() == nil &&
		len(q.p.Replicas) == int(q.table.ReplicaCount) && q.othersWork(0)
}

// moveReplica starts a planned move if the limits on concurrent copies allow it. It only adds the
// new replica; the rules in members.go retire the old one once the new one votes.
func (p *Plan) moveReplica(pic *picture, q *shardView, m placement.Move, in Input) {
	r, held := q.p.On(m.From)
	to, source := pic.nodes[m.To], pic.nodes[q.Leader.NodeID]
	if !held || !to.takes(in.Knobs) || source == nil || source.copies >= in.Knobs.CopiesPerNode || pic.copies >= in.Knobs.Copies {
		return
	}
	p.command(&catalog.AddReplica{TableID: q.table.ID, Shard: q.index, NodeID: m.To, Replaces: r.ID, Why: catalog.ForBalance})
	pic.copying(q, to, catalog.ForBalance)
}

// shift turns planned moves of leaders into requests.
func (p *Plan) shift(pic *picture, moves []placement.Move) {
	for _, m := range moves {
		q := pic.find(m)
		to, ok := q.p.On(m.To)
		from := pic.nodes[m.From]
		if ok && from != nil && q.Leader.NodeID == m.From {
			p.Moves = append(p.Moves, Move{TableID: q.table.ID, Shard: q.index, Group: q.p.Group, From: from.Node, To: to, Soon: true})
		}
	}
}

// Balance is a dry run of balancing, regardless of the meta level. The leader moves assume that the
// replica moves have been carried out.
func Balance(s *catalog.State, v View) (replicas, leaders []placement.Move) {
	pic := newPicture(s, v, Input{})
	replicas = placement.Replicas(pic.forReplicas(), maxPlanned)
	for _, m := range replicas {
		q := pic.find(m)
		q.planned.Nodes[slices.Index(q.planned.Nodes, m.From)] = m.To
		if q.Leader.NodeID == m.From {
			q.Leader.NodeID = m.To
		}
	}
	return replicas, placement.Leaders(pic.forLeaders(pic.all), maxPlanned)
}

// maxPlanned bounds a plan that is only shown.
const maxPlanned = 10000
