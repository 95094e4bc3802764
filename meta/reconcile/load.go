package reconcile

import (
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
)

const (
	// followerShare is the fraction of a write's CPU cost that every replica incurs. The rest is spent on the
	// leader, communicating with the client.
	followerShare = 0.5
	// remeasureSec is how many seconds a shard's measured rates need to become accurate again after a split or
	// a leader change.
	remeasureSec = 12
	// copyAfter is how long a node must have been short of CPU before replicas are moved off it.
	copyAfter = 15 * time.Second

	// dominant is the fraction of a node's load above which one shard counts as its bottleneck, so that moving
	// other shards would help little.
	dominant = 0.6
	// explained is the minimum fraction of a node's CPU usage that a shard's estimated load must account for.
	// Below this, the node is assumed to be busy with background work.
	explained = 0.1
	// A node has capacity for half a shard if its utilisation is less than idleBelow times the utilisation of
	// the overloaded node.
	idleBelow = 0.4
)

// weigh estimates the load of shard q from its measured request rates. The rates are unreliable just after a
// split or a leader change. In those cases weigh reuses the shard's previous load, which it finds in the
// "before" argument. After a split, each of the two shards gets half of the previous load.
func (q *shardView) weigh(before []shardView, nowUnixSec int64) {
	reads, writes := q.Work.Reads.Seconds(), q.Work.Writes.Seconds()
	shared := q.Work.FollowerReads.Seconds() / float64(max(1, len(q.Replicas)-1))
	q.load = placement.Load{Each: followerShare*writes + shared, Lead: (1-followerShare)*writes + max(0, reads-shared)}
	was := q.index
	if int(was) >= len(before) && q.isChild() {
		was = q.p.Parent
	}
	if int(was) >= len(before) || before[was].load == (placement.Load{}) {
		return
	}
	switch old := &before[was]; {
	case old.p.Slots != q.p.Slots:
		q.load, q.weighAt = placement.Load{Each: old.load.Each / 2, Lead: old.load.Lead / 2}, nowUnixSec+remeasureSec
	case old.Term != q.Term || old.LeaderUp != q.LeaderUp:
		q.load, q.weighAt = old.load, nowUnixSec+remeasureSec
	case nowUnixSec < old.weighAt:
		q.load, q.weighAt = old.load, min(old.weighAt, nowUnixSec+remeasureSec)
	}
}

// bottleneck returns the shard whose requests keep a node short of CPU, or nil if no single shard is
// responsible.
func (cluster *clusterState) bottleneck(n *nodeView) (heaviest *shardView) {
	if n.usage.Strained == 0 {
		return nil
	}
	var sum, most float64
	for _, id := range cluster.state.TablesOn(n.ID) {
		shards := cluster.table(id).shards
		for i := range shards {
			q := &shards[i]
			if _, holds := q.p.On(n.ID); holds {
				sum += q.load.Each
			}
			if q.Leader.NodeID == n.ID {
				sum += q.load.Lead
				if load := q.load.Each + q.load.Lead; load > most {
					heaviest, most = q, load
				}
			}
		}
	}
	if most < dominant*sum || most < explained*n.usage.Utilisation*n.usage.Processors {
		return nil
	}
	return heaviest
}

// strain is the state that a meta leader keeps in order to split shards whose load is too high for one node.
type strain struct {
	// lasted is how long each shard has been a bottleneck. A quiet period subtracts twice its length, so a
	// short pause does not reset the count, and bursts that fill less than two thirds of the time never add up.
	lasted   map[shardID]time.Duration
	promised map[int64]time.Time // when each idle node was reserved for half of a split shard
}

// overworked returns the shards that should be split now because of their load. It is called at intervals of
// reviewEvery. A shard qualifies if it has been its node's bottleneck for the duration busyFor, and an idle node
// could be reserved to take one half of the shard. The idle node is required because a split causes extra writes
// and cannot be undone.
func (s *strain) overworked(cluster *clusterState, now time.Time) map[shardID]bool {
	before, split := s.lasted, map[shardID]bool{}
	s.lasted = map[shardID]time.Duration{}
	for id, lasted := range before {
		switch tv := cluster.table(id.table); {
		case tv == nil || int(id.shard) >= len(tv.shards) || tv.shards[id.shard].p.SplitAt != 0:
		case tv.shards[id.shard].weighAt != 0:
			// An overloaded leader may lose an election, and it takes time for the overload to show on its
			// successor, so keep counting.
			s.lasted[id] = min(lasted+reviewEvery, busyFor)
		case lasted > 2*reviewEvery:
			s.lasted[id] = lasted - 2*reviewEvery
		}
	}
	if s.promised == nil {
		s.promised = map[int64]time.Time{}
	}
	maps.DeleteFunc(s.promised, func(_ int64, at time.Time) bool { return now.Sub(at) >= busyFor })
	if cluster.state.Settings.Level < catalog.LevelLively || cluster.knobs.ShardWrites == 0 {
		return nil
	}
	for _, n := range cluster.nodes {
		q := cluster.bottleneck(n)
		if q == nil || q.p.SplitAt != 0 {
			continue
		}
		id := shardID{q.table.ID, q.index}
		s.lasted[id] = min(before[id]+reviewEvery, busyFor)
		due := s.lasted[id] == busyFor && len(split) < maxCuts && q.BusySlot != 0 && q.movable() && !q.table.Splitting()
		if !due || n.copies > 0 || !cluster.calm() || cluster.partlyMeasured() || !s.promise(cluster, q, now) {
			continue
		}
		split[id] = true
		delete(s.lasted, id)
		if !slices.Contains(cluster.splitting, q.table) {
			cluster.splitting = append(cluster.splitting, q.table)
		}
	}
	return split
}

// promise reserves an idle node for one half of q, and reports whether it found one.
func (s *strain) promise(cluster *clusterState, q *shardView, now time.Time) bool {
	from := cluster.nodes[q.Leader.NodeID]
	for id, n := range cluster.nodes {
		if !from.usage.Confined && machineOf(n.Node) == machineOf(from.Node) {
			continue // this node shares the processors that are already busy
		}
		idle := n.usage.Measured && n.usage.Utilisation < idleBelow*from.usage.Utilisation && 2*n.usage.Processors > from.usage.Processors
		if idle && n.usable() && n.copies == 0 && n.rank(q) <= from.rank(q) && s.promised[id].IsZero() {
			s.promised[id] = now
			return true
		}
	}
	return false
}

// partlyMeasured reports whether only some of the nodes in service measure their load, as happens during an
// upgrade. Loads cannot be compared then, because a shard's read load would seem to vanish when the shard moves
// to a node that takes no measurements.
func (cluster *clusterState) partlyMeasured() bool {
	measured := map[bool]bool{}
	for _, n := range cluster.nodes {
		if n.leads() {
			measured[n.usage.Measured] = true
		}
	}
	return len(measured) > 1
}
