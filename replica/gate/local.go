package gate

import "github.com/arionkv/arion/replica/table"

// Leads reports whether this server leads the shard of a partition.
func (g *Gate) Leads(id, partition int32) bool {
	r, ok := g.host.Partition(id, partition)
	return ok && r.Leading()
}

// Description is what a front may know of a table.
type Description = table.Table

// Replicated returns a table of which this server has a replica, and nil for any other. It must not
// be modified.
func (g *Gate) Replicated(id int32) *Description {
	if r := g.host.Route(id); r != nil {
		return r.Table
	}
	return nil
}
