package route

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
)

// Cluster is what a server has heard of the others.
type Cluster interface {
	// EachReport calls f with the latest gossip about each serving replica, of this node too.
	EachReport(f func(Report))
	// Address is the rpc address of a node; "" if it is not known.
	Address(node int64) string
}

// Report is what a replica says of its shard.
type Report struct {
	Table, Shard  int32
	Node, Replica int64
	Leader, Term  int64 // Leader is a replica id, 0 if none is known
	Slots         key.Slots
}

// Shard describes a shard's slots and leader. It may be out of date, in which case the named server
// refuses the request.
type Shard struct {
	Slots  key.Slots
	Leader string // address; "" if that is this server, or not known
	// Copy numbers the replica on this node, counting on from the leader's so that all nodes
	// agree; 0 if it leads or there is none.
	Copy int
}

// Shards returns those of a table in the order of their slots. Do not modify them.
func (rt *Router) Shards(table int32) []Shard { return rt.directory.of(table) }

// ShardAt returns the shard that has a slot; the zero Shard if none is known.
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
	// directoryRest extends that time to a multiple of what the rebuild took, which bounds its CPU
	// share in a large cluster.
	directoryRest = 10
	// maxDirectoryLife stays well below the time of an election.
	maxDirectoryLife = 250 * time.Millisecond
)

// directory finds leaders without the meta servers: by raft for shards with a replica here,
// and by gossip for all others.
type directory struct {
	self    int64 // node
	cluster Cluster
	local   func(func(table, shard int32, r *host.Replica))

	mu      sync.Mutex
	expires time.Time
	shards  map[int32][]Shard // by table
}

// of returns the shards of a table, first rebuilding the cache for all tables if it has expired. A
// rebuild allocates new slices, so results stay valid after the lock is released.
func (d *directory) of(table int32) []Shard {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); now.After(d.expires) {
		d.shards = map[int32][]Shard{}
		for id, g := range d.groups() {
			d.shards[id.table] = append(d.shards[id.table], d.describe(g))
		}
		for _, shards := range d.shards {
			slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.Slots.From, b.Slots.From) })
		}
		d.expires = now.Add(max(directoryLife, min(directoryRest*time.Since(now), maxDirectoryLife)))
	}
	return d.shards[table]
}

type shardID struct{ table, shard int32 }

// group is a shard as all its replicas describe it.
type group struct {
	slots             key.Slots
	leader, term      int64
	replicas, initial map[int64]int64 // node by replica id: of those that report, and of the first members
}

// groups merges the gossip reports by shard and adds what the local replicas know from raft. A
// shard for which there is no report is left out.
func (d *directory) groups() map[shardID]*group {
	groups := map[shardID]*group{}
	d.cluster.EachReport(func(r Report) {
		g := groups[shardID{r.Table, r.Shard}]
		if g == nil {
			g = &group{slots: r.Slots, replicas: map[int64]int64{}, initial: map[int64]int64{}}
			groups[shardID{r.Table, r.Shard}] = g
		}
		g.replicas[r.Replica] = r.Node
		g.slots.To = min(g.slots.To, r.Slots.To) // splits only take away
		g.learn(r.Leader, r.Term)
	})
	d.local(func(table, shard int32, r *host.Replica) {
		if g := groups[shardID{table, shard}]; g != nil {
			leader, term, _ := r.Leader()
			g.learn(leader, int64(term))
			for _, m := range r.InitialMembers() { // gossip takes seconds to come together after a start
				g.initial[m.ReplicaID] = m.NodeID
			}
		}
	})
	return groups
}

// learn keeps the leader of the newest term that had one.
func (g *group) learn(leader, term int64) {
	if leader != 0 && term >= g.term {
		g.leader, g.term = leader, term
	}
}

// describe reduces a group to this node's view of it. Replicas are numbered in the order of their
// ids, starting at the leader and wrapping around. With the replicas 3, 5 and 8 and 5 leading, 8 is
// copy 1 and 3 is copy 2. Nodes that have heard the same gossip thus claim different columns of
// Aerospike's partition map without talking to each other.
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
		out.Copy = mine + 1 // nobody has led yet: clients are to find somebody nevertheless
	default:
		out.Copy = (mine - from + len(ids)) % len(ids)
	}
	return out
}

// OtherHolders returns the advertised addresses of the other servers that have a replica of a slot, sorted. It
// goes through all gossip, so it is not for the path of a request.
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
