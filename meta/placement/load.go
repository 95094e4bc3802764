package placement

import "slices"

const (
	// loadNoise is the fraction by which a node's utilisation may exceed the mean before load is moved off it.
	loadNoise = 0.15
	// Load above the mean is ignored if the excess is less than both idleProcessors processors and idleShare of
	// a node's capacity.
	idleProcessors = 0.02
	idleShare      = 0.02
	// leastGain is the minimum improvement for a move: the target node must end up less busy than the source
	// node was by at least this fraction.
	leastGain = 0.1
	// leastCopied is the minimum fraction of its node's load that a replica must cause to be worth moving.
	leastCopied = 0.01
)

// loadOn returns the load that shard q causes on node n, which has a replica of it.
func (q *Shard) loadOn(n *member) float64 {
	if q.Leader == n.ID {
		return q.Load.Each + q.Load.Lead
	}
	return q.Load.Each
}

func (n *member) utilisation() float64 { return n.with(0) }

// with returns the utilisation that the node would have with the given additional load.
func (n *member) with(load float64) float64 { return (n.load + load) / n.Processors }

// setThresholds derives b.low and b.high from the mean utilisation, which moves do not change.
func (b *balancer) setThresholds() {
	var load, processors, nodes float64
	for _, n := range b.sortBy((*member).utilisation) {
		load += n.load
		if n.mayLead {
			processors += n.Processors
			nodes++
		}
	}
	if nodes > 0 {
		mean := load / processors
		slack := max(loadNoise*mean, min(idleShare, idleProcessors*nodes/processors))
		b.low, b.high = mean+slack/2, mean+slack
	}
}

// bears reports whether a node can take the additional load and still stay well below the threshold at which
// load is moved off it.
func (b *balancer) bears(n *member, load float64) bool { return load == 0 || n.with(load) <= b.low }

// relieve looks for a move that takes load off an overloaded node. It calls the given function for each
// overloaded node, busiest first, until the function returns true to indicate that it has planned a move. The
// result is true if a move was planned.
func (b *balancer) relieve(pass func(from *member) bool) bool {
	for _, from := range b.sortBy((*member).utilisation) {
		if from.utilisation() <= b.high {
			break
		}
		if pass(from) {
			return true
		}
	}
	return false
}

// A relief is a candidate move that takes load off a node.
type relief struct {
	shard    *Shard
	to       *member
	replaced *member // the node whose replica moves to the node to
	lead     bool    // whether leadership moves too
	gain     float64
}

// consider replaces r with the candidate move c if c balances the source node (from) and the target node (c.to)
// better. The shed argument is the load that c removes from the source, and the added argument is the load that
// c puts on the target.
func (r *relief) consider(c relief, from *member, shed, added float64) {
	c.gain = shed * (from.utilisation() - c.to.with(added))
	if c.gain > r.gain && c.to.with(added) <= (1-leastGain)*from.utilisation() {
		*r = c
	}
}

// passLeader plans the leader transfer that reduces the node's load the most. It reports whether it found
// one.
func (b *balancer) passLeader(from *member) bool {
	var best relief
	for _, q := range from.shards {
		for to := range b.successors(q, from) {
			best.consider(relief{shard: q, to: to}, from, q.Load.Lead, q.Load.Lead)
		}
	}
	if best.shard != nil {
		b.moveLeader(best.shard, best.to, Busier)
	}
	return best.shard != nil
}

// passReplica plans the replica move that reduces the given node's load the most, and reports whether it found
// one. It does nothing unless the node is short of CPU.
//
// A leader's replica may have to stay in its zone. In that case, the plan moves one of the shard's followers to
// a less busy node, and then transfers leadership to that follower.
func (b *balancer) passReplica(from *member) bool {
	if !from.Strained {
		return false
	}
	var best relief
	for _, q := range from.shards {
		load, leads := q.loadOn(from), q.Leader == from.ID
		if q.Pinned || load < leastCopied*from.load {
			continue
		}
		for _, to := range slices.Backward(b.order) {
			if load*(from.utilisation()-to.utilisation()) <= best.gain {
				break
			}
			switch {
			case !to.takes(q), leads && to.rank(q) > from.rank(q):
			case b.mayGo(q, from, to):
				best.consider(relief{shard: q, to: to, replaced: from}, from, load, load)
			case leads:
				if follower := b.giver(q, to); follower != nil {
					best.consider(relief{shard: q, to: to, replaced: follower, lead: true}, from, q.Load.Lead, load)
				}
			}
		}
	}
	if best.shard == nil {
		return false
	}
	b.moveReplica(best.shard, best.replaced, best.to, Busier)
	if best.lead {
		b.moveLeader(best.shard, best.to, Busier)
	}
	best.shard.Pinned = true // a shard changes one member at a time
	return true
}

// giver returns the fullest node whose replica of q may be moved to the given target node, or nil if there is
// none.
func (b *balancer) giver(q *Shard, to *member) (best *member) {
	for _, id := range q.Nodes {
		if n := b.nodes[id]; n != nil && b.mayGo(q, n, to) && (best == nil || n.fill() > best.fill()) {
			best = n
		}
	}
	return best
}
