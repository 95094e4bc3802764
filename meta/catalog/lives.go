package catalog

import (
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/identity"
)

// A life is one run of a server on its data directory (see internal/identity). The catalog records
// each node's current life and the position of its raft log. A node whose directory does not
// contain that point was restored from an old copy. Its replicas may have forgotten votes and
// acknowledged writes, so they must not rejoin their groups. The node itself may stay in the
// cluster and receive new replicas.

// outdate marks the replicas of a node whose directory was found to be an older copy. They are replaced as lost ones are, or
// serve again by order of an operator, see ReformShard.
func (s *State) outdate(nodeID int64) {
	for _, id := range s.TablesOn(nodeID) {
		t := s.editTable(id)
		for i := range t.Shards {
			p := &t.Shards[i]
			p.Replicas = slices.Clone(p.Replicas)
			for j := range p.Replicas {
				r := &p.Replicas[j]
				r.Outdated = r.Outdated || r.NodeID == nodeID
			}
		}
		s.changed(t)
	}
}

// NotePositions records the log positions that nodes have reported, by node id. A position from
// another life, or below the recorded one, is ignored. The version does not change, or every SYNC
// would cause another.
type NotePositions struct{ Positions map[int64]identity.Position }

func (c *NotePositions) fields(f *codec) {
	pairs(f, &c.Positions, 3, func(p *identity.Position, f *codec) { f.values(&p.Life, &p.Log) })
}

func (c *NotePositions) apply(s *State) Result {
	if len(c.Positions) > MaxNodes {
		return refuse(fault.Invalid, "more than %d nodes in one command", MaxNodes)
	}
	var all []*Node
	// Map order does not matter here: the nodes are independent, and setNodes sorts them.
	for id, p := range c.Positions {
		if n := s.nodes[id]; n != nil && n.Position.Life == p.Life && n.Position.Log < p.Log {
			moved := *n
			moved.Position = p
			all = append(all, &moved)
		}
	}
	s.setNodes(all...)
	return Result{}
}
