package gate

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
)

// Held describes a replica on this node, for fronts that tell clients about the state of the cluster.
type Held struct {
	Table   int32
	Name    string // of the table
	Copies  int    // how many replicas its shard is to have
	Slots   key.Slots
	Leads   bool
	Group   int64  // the raft group, within which Applied only rises
	Applied uint64 // index of the last log entry that it has applied
}

// Held returns the replicas of the tables of a model, in the order of tables and slots.
func (g *Gate) Held(m setting.Model) (all []Held) {
	g.host.EachOf(m, func(table, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil {
			all = append(all, Held{table, t.Name, int(t.ReplicaCount), r.Slots(), r.Leading(), r.Group(), r.AppliedIndex()})
		}
	})
	slices.SortFunc(all, func(a, b Held) int {
		return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Slots.From, b.Slots.From))
	})
	return all
}

// StopsWrites reports whether this node refuses writes to a table, because its disk is full or the table
// denies them.
func (g *Gate) StopsWrites(table int32) bool {
	r := g.host.Route(table)
	return g.host.DiskFull() || r != nil && r.Table.Settings.Deny.Writes
}
