package gate

import (
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
)

// Indexes are those that a table of which this node has something is to have.
func (g *Gate) Indexes(tableID int32) []setting.Index {
	if r := g.host.Route(tableID); r != nil {
		return r.Table.Settings.Indexes
	}
	return nil
}

// Indexed says whether the shards of a table that this node leads have an index whole.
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
