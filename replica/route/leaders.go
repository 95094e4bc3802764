package route

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
)

// Cluster provides this server's gossip information about the other servers.
type Cluster interface {
	// EachReport calls f with the latest gossip report for each serving replica, including those on this node.
	EachReport(f func(Report))
	// Address returns the RPC address of a node, or "" if it is unknown.
	Address(node int64) string
}

// A Report is one replica's view of its shard, as spread by gossip.
type Report struct {
	Table, Shard  int32
	Node, Replica int64
	Leader, Term  int64 // Leader is a replica ID, or 0 if no leader is known
	Slots         key.Slots
}

// Shard describes a shard's slots and leader. It may be out of date, in which case the listed leader rejects
// the request.
type Shard struct {
	Slots  key.Slots
	Leader string // the leader's address; "" if it is this server or unknown
	// Copy is the number of this node's replica, counting from the leader so that all nodes agree on the
	// numbering. It is 0 if this node is the leader or has no replica.
	Copy int
}

// Shards returns a table's shards in slot order. The result must not be modified.
func (rt *Router) Shards(table int32) []Shard { return rt.directory.of(table) }

// ShardAt returns the shard that owns slot, or the zero Shard if it is unknown.
func (rt *Router) ShardAt(table int32, slot uint16) Shard {
	for _, s := range rt.Shards(table) {
		if s.Slots.Has(slot) {
			return s
		}
	}
	return Shard{}
}

const (
	// directoryLife is the minimum time for which the directory is cached.
	directoryLife = 20 * time.Millisecond
	// directoryRest extends the directory's cache time to this multiple of the time that its rebuild took. This
	// limits the CPU spent on rebuilds in a large cluster.
	directoryRest = 10
	// maxDirectoryLife is the maximum time until the directory is rebuilt. It is well below the duration of
	// an election.
	maxDirectoryLife = 250 * time.Millisecond
)

// directory finds shard leaders without the meta servers. It uses raft's state for shards with a local
// replica, and gossip for all others.
type directory struct {
	self    int64 // this node's ID
	cluster Cluster
	local   func(func(table, shard int32, r *host.Replica))

	current    atomic.Pointer[listing]
	rebuilding sync.Mutex
}

// A listing is an immutable state of the directory.
type listing struct {
	shards map[int32][]Shard // by table
	// A rebuild starts at refresh. Until expires, callers use this listing instead of waiting for the next one.
	refresh, expires time.Time
}

// of returns the shards of a table. It takes no lock and does not wait, unless the directory has expired, which
// happens only after a pause in the calls.
func (d *directory) of(table int32) []Shard {
	l, now := d.current.Load(), time.Now()
	switch {
	case l == nil || now.After(l.expires):
		d.rebuilding.Lock()
		l = d.rebuildAndUnlock(l)
	case now.After(l.refresh) && d.rebuilding.TryLock():
		go d.rebuildAndUnlock(l)
	}
	return l.shards[table]
}

// rebuildAndUnlock replaces the listing old, unless another caller has done so, and returns the current listing.
func (d *directory) rebuildAndUnlock(old *listing) *listing {
	defer d.rebuilding.Unlock()
	if l := d.current.Load(); l != old {
		return l
	}
	began := time.Now()
	l := &listing{shards: map[int32][]Shard{}}
	for id, g := range d.groups() {
		l.shards[id.table] = append(l.shards[id.table], d.describe(g))
	}
	for _, shards := range l.shards {
		slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.Slots.From, b.Slots.From) })
	}
	took := time.Since(began)
	l.refresh = began.Add(max(directoryLife, min(directoryRest*took, maxDirectoryLife)))
	l.expires = l.refresh.Add(directoryLife + 2*took)
	d.current.Store(l)
	return l
}

type shardID struct{ table, shard int32 }

// A group is the merged view of a shard from the reports of all its replicas.
type group struct {
	slots             key.Slots
	leader, term      int64
	replicas, initial map[int64]int64 // replica ID to node ID, for the reporting replicas and for the initial members
}

// groups merges the gossip reports by shard, and adds the raft state of the local replicas. Shards without
// any report are omitted.
func (d *directory) groups() map[shardID]*group {
	groups := map[shardID]*group{}
	d.cluster.EachReport(func(r Report) {
		g := groups[shardID{r.Table, r.Shard}]
		if g == nil {
			g = &group{slots: r.Slots, replicas: map[int64]int64{}, initial: map[int64]int64{}}
			groups[shardID{r.Table, r.Shard}] = g
		}
		g.replicas[r.Replica] = r.Node
		g.slots.To = min(g.slots.To, r.Slots.To) // splits only shrink a shard
		g.learn(r.Leader, r.Term)
	})
	d.local(func(table, shard int32, r *host.Replica) {
		if g := groups[shardID{table, shard}]; g != nil {
			leader, term, _ := r.Leader()
			g.learn(leader, int64(term))
			for _, m := range r.InitialMembers() { // gossip takes seconds to converge after startup
				g.initial[m.ReplicaID] = m.NodeID
			}
		}
	})
	return groups
}

// learn records that the given replica is the shard's leader in the given raft term. The report is ignored if it
// names no leader, or if the leader of a later term is already known.
func (g *group) learn(leader, term int64) {
	if leader != 0 && term >= g.term {
		g.leader, g.term = leader, term
	}
}

// describe returns this node's view of a group. Replicas are numbered in ID order, starting at the leader and
// wrapping around. For example, if the replicas are 3, 5 and 8, and 5 leads, then 8 is copy 1 and 3 is copy 2.
// Nodes with the same gossip information therefore claim different columns of Aerospike's partition map,
// without coordinating.
func (d *directory) describe(g *group) Shard {
	out := Shard{Slots: g.slots}
	if node := cmp.Or(g.replicas[g.leader], g.initial[g.leader]); node != d.self {
		out.Leader = d.cluster.Address(node)
	}
	ids := slices.Sorted(maps.Keys(g.replicas))
	from, mine := slices.Index(ids, g.leader), slices.IndexFunc(ids, func(id int64) bool { return g.replicas[id] == d.self })
	switch {
	case mine < 0:
	case from < 0:
		out.Copy = mine + 1 // no leader yet, but clients should still find a server
	default:
		out.Copy = (mine - from + len(ids)) % len(ids)
	}
	return out
}

// OtherHolders returns the sorted, advertised addresses of the other servers that have a replica of slot. It
// scans all gossip reports, so it should not be used on the request path.
func (rt *Router) OtherHolders(table int32, slot uint16) []string {
	return rt.directory.otherHolders(table, slot)
}

func (d *directory) otherHolders(table int32, slot uint16) (addresses []string) {
	var nodes []int64
	d.cluster.EachReport(func(r Report) {
		if r.Table == table && r.Node != d.self && r.Slots.Has(slot) {
			nodes = append(nodes, r.Node)
		}
	})
	for _, node := range nodes {
		if address := d.cluster.Address(node); address != "" {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
