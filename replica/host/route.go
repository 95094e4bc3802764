package host

import (
	"cmp"
	"slices"
	"sort"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/table"
)

// serving is an immutable snapshot of the open replicas. publishLocked replaces it atomically, so
// requests need no lock.
type serving struct {
	replicas map[shardID]*Replica
	routes   map[int32]*Route             // by each id under which clients know a table
	names    map[string]*table.Table      // but for dropped ones
	models   map[setting.Model][]*Replica // the same
	departed []Tenure                     // of replicas that have left
}

// Route is a table as a client knows it, with what this node has of it.
//
// A table has one id for each partition count under which clients may know it. The id in a request
// thus tells how to interpret its partition number. A Route is immutable.
type Route struct {
	Table *table.Table
	// Partitions is the count that goes with the id that the client used.
	Partitions int32
	// Stale says that the table has another count by now.
	Stale  bool
	shards []*Replica // in order of their first slot
}

// Slots are those of a partition. One that does not exist has none.
func (r *Route) Slots(partition int32) key.Slots {
	if partition < 0 || partition >= r.Partitions {
		return key.Slots{}
	}
	return key.PartitionSlots(partition, r.Partitions)
}

// At returns the local replica whose shard has a slot, or had it before a split; nil if there is
// none. It does not lock or allocate.
//
// A split gives away the upper slots, so of the shards that were made with a slot, the one that
// starts last is the youngest. If the child is not open here, the parent is returned, and the
// caller has to check its present slots.
func (r *Route) At(slot uint16) *Replica {
	behind := sort.Search(len(r.shards), func(i int) bool { return r.shards[i].made.From > uint32(slot) })
	if behind == 0 || !r.shards[behind-1].made.Has(slot) {
		return nil
	}
	return r.shards[behind-1]
}

// Route finds a table by one of its ids, dropped ones included; nil if the node has nothing
// of it.
func (h *Host) Route(id int32) *Route { return h.serving.Load().routes[id] }

// Named returns the table with that name if it is not dropped and has an open replica here, and
// otherwise nil.
func (h *Host) Named(name []byte) *table.Table { return h.serving.Load().names[string(name)] }

// EachOf is Each for the tables of one model; the others cost nothing.
func (h *Host) EachOf(m setting.Model, f func(tableID, shard int32, r *Replica)) {
	for _, r := range h.serving.Load().models[m] {
		f(r.id.table, r.id.shard, r)
	}
}

// Partition finds the replica here that holds a partition, as admin tools name it.
func (h *Host) Partition(tableID, index int32) (*Replica, bool) {
	r := h.Route(tableID)
	if r == nil || !r.Slots(index).Valid() {
		return nil, false
	}
	replica := r.At(uint16(r.Slots(index).From))
	return replica, replica != nil
}

// Lookup returns the open replica of a shard on this node, also if its table is dropped.
func (h *Host) Lookup(tableID, shard int32) (*Replica, bool) {
	r, ok := h.serving.Load().replicas[shardID{tableID, shard}]
	return r, ok
}

// publishLocked rebuilds what requests read. The replicas of dropped tables are in it,
// since they are repaired and moved like others; clients do not get at them.
func (h *Host) publishLocked() {
	next := &serving{
		replicas: make(map[shardID]*Replica, len(h.slots)), routes: map[int32]*Route{}, names: map[string]*table.Table{},
		models: map[setting.Model][]*Replica{},
	}
	byTable := map[int32][]*Replica{}
	for _, s := range h.slots {
		if s.replica != nil && s.wanted {
			next.replicas[s.id] = s.replica
			byTable[s.id.table] = append(byTable[s.id.table], s.replica)
		}
	}
	for id, shards := range byTable {
		t := h.tables[id]
		if t == nil {
			continue
		}
		slices.SortFunc(shards, func(a, b *Replica) int { return cmp.Compare(a.made.From, b.made.From) })
		if !t.Dropped {
			next.names[t.Name] = t
			next.models[t.Settings.Model] = append(next.models[t.Settings.Model], shards...)
		}
		for _, r := range t.Routes {
			next.routes[r.ID] = &Route{Table: t, Partitions: r.PartitionCount, Stale: r.PartitionCount != t.PartitionCount, shards: shards}
		}
	}
	next.departed = h.serving.Load().departures(next)
	h.serving.Store(next)
}

// OwnID returns the first id of the table that clients know by this one; an unknown id stays as it is.
func (h *Host) OwnID(id int32) int32 {
	if r := h.Route(id); r != nil {
		return r.Table.ID
	}
	return id
}

// RouteID is the reverse of OwnID; see table.Table.RouteID.
func (h *Host) RouteID(id int32) int32 {
	if r := h.Route(id); r != nil {
		return r.Table.RouteID()
	}
	return id
}
