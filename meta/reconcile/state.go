package reconcile

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// clusterState joins the catalog with the nodes' reports, as the input of planning. The loop keeps it
// between rounds, and update rebuilds only the tables that have changed, so a round in a large,
// quiet cluster need not visit every shard.
type clusterState struct {
	state   *catalog.State
	knobs   Knobs
	tables  []tableView       // in the order of state.Tables
	carried map[int64]carried // by node: the sums over tables
	even    bool              // balancing has found nothing to do, and nothing has changed since

	// What follows is made anew by each update, so a plan may count its own steps in.
	broken     func(table, index int32, replica int64) bool
	nowUnixSec int64
	network    *track.Network
	nodes      map[int64]*nodeView
	usable     map[string]int   // nodes that could take replicas, by zone
	active     []*shardView     // those that are not quiet; of dropped tables last, since only so many are copied at once
	splitting  []*catalog.Table // with a shard that splits, or may have to
	recounted  []*catalog.Table // whose replica count is being changed
	copies     int              // replicas being copied, in all
	balancing  int              // of those, for balance
}

// tableView is one table. It holds until the table, a report about it, or the condition of one of its nodes changes.
type tableView struct {
	id        int32
	table     *catalog.Table
	shards    []shardView
	active    []*shardView
	splitting bool
	recounted bool
	crowded   bool // a shard has two replicas in one zone, so the view depends on clusterState.usable
	stale     bool // the next update must make it anew
}

// carried is what a node has to do.
type carried struct {
	replicas int   // that the catalog has there, those on their way out excluded
	leaders  int   // that it really leads, without those of dropped tables, which do nothing
	bytes    int64 // of the replicas
}

// nodeView is one node.
type nodeView struct {
	*catalog.Node
	nodeCondition
	carried
	copies int // to it or from it
	usage  track.Usage
	disk   float64 // see placement.Node.Disk
	room   int64   // bytes until it is full
}

// nodeCondition is what the views of a node's tables depend on, besides its State.
type nodeCondition struct {
	alive bool
	gone  bool // away for longer than the repair delay and confirmed dead, or lost
	lost  bool // replaced, and nobody waits for its disk any more
	waits bool // for the disk of the node that it replaced
	full  bool // its disk has no room for another replica

	impaired bool // its network or its disk is too poor for a leader
	strained bool // it has been short of processors for copyAfter
}

// shardView is one shard.
type shardView struct {
	table *catalog.Table
	index int32
	p     *catalog.Shard
	track.View
	planned   placement.Shard // as balancing sees it
	load      placement.Load
	weighAt   int64   // the Unix second from which load follows the reports again; 0 = it does
	differing []int64 // replicas that do not hold the same records as others
	failed    []int64 // replicas that count as lost because they have failed for the repair delay
	unclear   bool    // it is not known which of them are right
}

// roomOn returns the free bytes of a disk beyond its reserve. Below zero, its node receives no replica.
func roomOn(disk arion.DiskStat) int64 {
	return disk.AvailableBytes - disk.CapacityBytes*ops.RoomPercent/100
}

func newPicture(s *catalog.State, v View, in Input) *clusterState {
	cluster := new(clusterState)
	cluster.update(s, v, in, map[int32]bool{})
	return cluster
}

// update brings the cluster state to the present. stale has the tables whose reports have changed since the last time; update
// adds to it.
func (cluster *clusterState) update(s *catalog.State, v View, in Input, stale map[int32]bool) {
	if cluster.state == nil || cluster.knobs != in.Knobs {
		*cluster = clusterState{knobs: in.Knobs, carried: map[int64]carried{}}
	}
	cluster.state, cluster.broken, cluster.nowUnixSec, cluster.network = s, in.Broken, in.NowUnixSec, v.Network(s)
	usable := cluster.usable
	cluster.updateNodes(v, in, stale)
	rezoned := !maps.Equal(usable, cluster.usable)
	cluster.alignTables()
	for id := range stale {
		if tv := cluster.table(id); tv != nil {
			tv.stale = true
		}
	}
	for i, t := range s.Tables() {
		if tv := &cluster.tables[i]; tv.table != t || tv.stale || tv.crowded && rezoned {
			cluster.count(tv, -1)
			*tv = cluster.viewOf(t, v, tv.shards)
			cluster.count(tv, 1)
		}
	}
	cluster.collect()
	cluster.countLoad()
}

// updateNodes rebuilds the node views. If a node's condition has changed, all tables with a replica
// on it are added to stale.
func (cluster *clusterState) updateNodes(v View, in Input, stale map[int32]bool) {
	s, before := cluster.state, cluster.nodes
	views := make([]nodeView, len(s.Nodes()))
	cluster.nodes = make(map[int64]*nodeView, len(views))
	cluster.usable = map[string]int{}
	for i, n := range s.Nodes() {
		disk, usage := v.Disk(n.ID), v.Usage(n.ID)
		lost := n.State == catalog.NodeReplaced && givenUp(n, in.Knobs, in.NowUnixSec)
		now := nodeCondition{
			alive: v.Alive(n.ID), gone: lost || in.Dead[n.ID] && !cluster.network.CutOff[n.ID], lost: lost, waits: Predecessor(s, n, in.Knobs, in.NowUnixSec) != nil,
			full:     disk.CapacityBytes > 0 && roomOn(disk) < 0,
			impaired: usage.Unfit || !cluster.network.Impaired[n.ID].IsZero(), strained: usage.Strained >= copyAfter,
		}
		views[i] = nodeView{
			Node: n, nodeCondition: now, usage: usage, disk: float64(disk.CapacityBytes), room: roomOn(disk),
		}
		if views[i].usable() {
			cluster.usable[n.Zone]++
		}
		cluster.nodes[n.ID] = &views[i]
		if old := before[n.ID]; old == nil || old.nodeCondition != now || old.State != n.State || old.Zone != n.Zone {
			cluster.even = false
			for _, id := range s.TablesOn(n.ID) {
				stale[id] = true
			}
		}
	}
	scaleDisks(views)
}

// scaleDisks turns the sizes of disks into multiples of their mean. A disk of unknown size is taken for
// an average one with room, unless all are unknown.
func scaleDisks(nodes []nodeView) {
	var sum, known float64
	for i := range nodes {
		if n := &nodes[i]; n.disk > 0 {
			sum += n.disk
			known++
		} else {
			n.room = math.MaxInt64
		}
	}
	for i := 0; i < len(nodes) && known > 0; i++ {
		nodes[i].disk = cmp.Or(nodes[i].disk*known/sum, 1)
	}
}

// alignTables drops the views of purged tables, and makes empty ones for new tables.
func (cluster *clusterState) alignTables() {
	tables := cluster.state.Tables()
	if slices.EqualFunc(cluster.tables, tables, func(tv tableView, t *catalog.Table) bool { return tv.table == t || tv.id == t.ID }) {
		return
	}
	for i := range cluster.tables {
		if tv := &cluster.tables[i]; cluster.state.Table(tv.id) == nil {
			cluster.count(tv, -1)
		}
	}
	aligned := make([]tableView, len(tables))
	for i, t := range tables {
		aligned[i] = *cmp.Or(cluster.table(t.ID), &tableView{id: t.ID})
	}
	cluster.tables = aligned
}

// table returns the view of a table, or nil.
func (cluster *clusterState) table(id int32) *tableView {
	if at, found := slices.BinarySearchFunc(cluster.tables, id, func(tv tableView, id int32) int { return cmp.Compare(tv.id, id) }); found {
		return &cluster.tables[at]
	}
	return nil
}

// all yields every shard that somebody holds.
func (cluster *clusterState) all(yield func(*shardView) bool) {
	for _, tv := range cluster.tables {
		for i := range tv.shards {
			if q := &tv.shards[i]; len(q.p.Replicas) > 0 && !yield(q) {
				return
			}
		}
	}
}

// viewOf builds the view of a table and selects its active shards. The node views must be up to
// date. before has the previous views of its shards.
func (cluster *clusterState) viewOf(t *catalog.Table, v View, before []shardView) tableView {
	leaderZones := setting.LeaderZonesOf(t.Envs)
	tv := tableView{id: t.ID, table: t, shards: make([]shardView, len(t.Shards)), recounted: t.Envs[catalog.CountEnv] != ""}
	for i := range tv.shards {
		q := &tv.shards[i]
		*q = shardView{table: t, index: int32(i), p: &t.Shards[i], View: v.Shard(t, int32(i))}
		q.compare()
		for j := range q.Replicas {
			r := &q.Replicas[j]
			// Look at the table again next round even without news: a failed replica becomes lost
			// by the passage of time, and a node's liveness may have changed since updateNodes.
			if n := cluster.nodes[r.NodeID]; r.State == arion.ReplicaState_FAILED || n != nil && n.alive != r.NodeUp {
				tv.stale = true
			}
			cluster.judge(q, r)
			tv.crowded = tv.crowded || cluster.neighbours(q, *r) > 0
		}
		q.weigh(before, cluster.nowUnixSec)
		tv.stale = tv.stale || q.weighAt != 0
		q.planned = q.asPlacement(leaderZones)
		tv.splitting = tv.splitting || q.p.SplitAt != 0 || cluster.knobs.tooLarge(q.SizeBytes) || cluster.knobs.tooBusy(q.Writes)
		if !cluster.quiet(q) {
			tv.active = append(tv.active, q)
		}
	}
	return tv
}

// quiet reports whether a shard needs no attention. Quiet shards are left out of clusterState.active and
// are seen only by splitting and balancing, so the trigger of any new rule must be added here.
func (cluster *clusterState) quiet(q *shardView) bool {
	want := int(q.table.ReplicaCount)
	if !q.LeaderUp || q.unconfirmed() || len(q.differing) > 0 || cluster.knobs.halfBusy(q.Writes) || len(q.Replicas) != want || len(q.Members) != want {
		return false
	}
	for i := range q.Replicas {
		r := &q.Replicas[i]
		if n := cluster.nodes[r.NodeID]; n == nil || !n.leads() || n.gone || !r.Settled() || !r.CaughtUp {
			return false
		}
	}
	_, huddled := cluster.huddled(q)
	return !huddled && !cluster.outranked(q)
}

// count adds a table to what its nodes carry, or with -1 takes it off.
func (cluster *clusterState) count(tv *tableView, by int) {
	cluster.even = false
	for i := range tv.shards {
		q := &tv.shards[i]
		for _, r := range q.p.Replicas {
			c := cluster.carried[r.NodeID]
			if !r.Leaving {
				c.replicas += by
				c.bytes += int64(by) * q.SizeBytes
			}
			if q.LeaderUp && r.ID == q.Leader.ID && q.table.Live() {
				c.leaders += by
			}
			cluster.carried[r.NodeID] = c
		}
	}
}

// collect lists what a plan has to look at.
func (cluster *clusterState) collect() {
	var dropped []*shardView
	cluster.active, cluster.splitting, cluster.recounted = make([]*shardView, 0, len(cluster.active)), nil, nil
	for i := range cluster.tables {
		tv := &cluster.tables[i]
		switch {
		case len(tv.active) == 0:
		case tv.table.Live():
			cluster.active = append(cluster.active, tv.active...)
		default:
			dropped = append(dropped, tv.active...)
		}
		if tv.splitting {
			cluster.splitting = append(cluster.splitting, tv.table)
		}
		if tv.recounted {
			cluster.recounted = append(cluster.recounted, tv.table)
		}
	}
	cluster.active = append(cluster.active, dropped...)
}

// countLoad gives the nodes what they carry and copy.
func (cluster *clusterState) countLoad() {
	cluster.copies, cluster.balancing = 0, 0
	for id, n := range cluster.nodes {
		n.carried = cluster.carried[id]
	}
	for _, q := range cluster.active {
		for _, r := range q.p.Replicas {
			if !r.Voting && !r.Leaving && cluster.nodes[r.NodeID] != nil {
				cluster.copying(q, cluster.nodes[r.NodeID], r.Why)
			}
		}
	}
}

// copying counts a copy for its target and for its source, which is the leader.
func (cluster *clusterState) copying(q *shardView, target *nodeView, why catalog.Reason) {
	cluster.copies++
	if why == catalog.ForBalance {
		cluster.balancing++
	}
	target.copies++
	if source := cluster.nodes[q.Leader.NodeID]; source != nil {
		source.copies++
	}
}

// usable reports whether the node is eligible for new replicas, ignoring running copies.
func (n *nodeView) usable() bool { return n.leads() && !n.full && !n.waits }

// takes reports whether a copy to the node may start now.
func (n *nodeView) takes(k Knobs) bool { return n.usable() && n.copies < k.CopiesPerNode }

// leads reports whether the node may be given leaders, not whether it has any.
func (n *nodeView) leads() bool { return n.State == catalog.NodeActive && n.alive }

// away is how long the catalog has known the node to be silent.
func away(n *catalog.Node, now int64) time.Duration {
	if n.AwaySinceUnixSec == 0 {
		return 0
	}
	return time.Duration(max(0, now-n.AwaySinceUnixSec)) * time.Second
}

// compare marks the replicas that a majority of the others agrees against.
func (q *shardView) compare() {
	ids, sure := q.Differing()
	q.differing, q.unclear = ids, len(ids) > 0 && !sure
	for i := range q.Replicas {
		q.Replicas[i].Differs = sure && slices.Contains(ids, q.Replicas[i].ID)
	}
}

// judge marks a replica as LOST, in the cluster state only, if it has to be replaced even though its node
// may be healthy:
//   - it has been in state FAILED for longer than the repair delay, unless all others are damaged too;
//   - raft has removed it, because its retirement was withdrawn too late;
//   - its checksum differs from that of a majority; or
//   - its node was restored from an old copy.
func (cluster *clusterState) judge(q *shardView, r *track.Replica) {
	// The delay runs only while broken is asked, so it begins anew when the first of all damaged replicas recovers.
	failed := r.State == arion.ReplicaState_FAILED && !q.allDamaged() &&
		cluster.broken != nil && cluster.broken(q.table.ID, q.index, r.ID)
	if failed {
		q.failed = append(q.failed, r.ID)
	}
	expelled := r.Settled() && len(q.Members) > 0 && q.Member(r.ID) == nil
	if failed || expelled || r.Differs || r.Outdated {
		r.State, r.CaughtUp = arion.ReplicaState_LOST, false
	}
}

// allDamaged reports whether no settled replica is free of errors. Each may then hold the last readable copy of
// some records.
func (q *shardView) allDamaged() bool {
	return !slices.ContainsFunc(q.Replicas, func(r track.Replica) bool { return r.Settled() && r.Error == "" })
}

// lost reports whether the replica can never be used again. Such a replica is removed before its
// replacement is added.
func (cluster *clusterState) lost(r track.Replica) bool {
	n := cluster.nodes[r.NodeID]
	return n == nil || n.lost || r.State == arion.ReplicaState_LOST
}

// gone reports whether the replica should be replaced: it is lost, or its node is confirmed dead.
// In the latter case it may still return, so it stays a member until its replacement votes.
func (cluster *clusterState) gone(r track.Replica) bool {
	n := cluster.nodes[r.NodeID]
	return cluster.lost(r) || n.gone
}

// asPlacement is a node as the placement planner sees it.
func (n *nodeView) asPlacement() placement.Node {
	return placement.Node{
		ID: n.ID, Zone: n.Zone, Replicas: n.replicas, Leaders: n.leaders, Bytes: n.bytes, Disk: n.disk, Room: n.room,
		Processors: n.usage.Processors, Strained: n.strained, Impaired: n.impaired,
	}
}

// rank is placement.Node.Rank for the leader of q.
func (n *nodeView) rank(q *shardView) int {
	node := n.asPlacement()
	return node.Rank(q.planned.LeaderZones, n.leads())
}

// canSend reports whether the limits on running copies let the shard's leader begin another one.
func (cluster *clusterState) canSend(q *shardView, k Knobs) bool {
	source := cluster.nodes[q.Leader.NodeID]
	return cluster.copies < k.Copies && source != nil && source.copies < k.CopiesPerNode
}

// target picks the node for a new replica of q, or returns false if no copy can start now. The
// replica being replaced, if any, is ignored when spreading over zones, since it is going to leave.
func (cluster *clusterState) target(q *shardView, replaced int64, k Knobs) (int64, bool) {
	if !cluster.canSend(q, k) {
		return 0, false
	}
	var others []placement.Node
	for _, r := range q.p.Replicas {
		if n := cluster.nodes[r.NodeID]; n != nil && r.ID != replaced {
			others = append(others, n.asPlacement())
		}
	}
	to, ok := placement.Target(func(yield func(placement.Node) bool) {
		for id, n := range cluster.nodes {
			c := n.asPlacement()
			c.Busy = !n.takes(k)
			if _, holds := q.p.On(id); !holds && n.usable() && !yield(c) {
				return
			}
		}
	}, others)
	return to.ID, ok
}
