package gate

import (
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
)

// Indexes returns the secondary indexes that a table's settings define, whether or not they are
// built yet. It returns nil if this node has no route for the table.
func (g *Gate) Indexes(tableID int32) []setting.Index {
	if r := g.host.Route(tableID); r != nil {
		return r.Table.Settings.Indexes
	}
	return nil
}

// Indexed reports whether an index is fully built in every shard of the table that this node leads.
// That is trivially true if it leads none.
func (g *Gate) Indexed(tableID int32, index uint64) bool {
	ready := true
	g.host.Each(func(id, _ int32, r *host.Replica) {
		if id == tableID && r.Leading() {
			x := r.Indexes().Find(index)
			ready = ready && x != nil && x.Ready
		}
	})
	return ready
}
