package catalog

import (
	"slices"
)

// Draft is a mutable copy of a catalog, used for disaster recovery. Package meta/rebuild adds to it
// what replica servers know; the result takes effect through ReplaceCatalog or ReformMetas.
type Draft struct {
	Settings Settings
	Tables   map[int32]*Table // may be changed, but for what their slices and maps hold
	Nodes    map[int64]*Node  // the same
	// Seen is the highest version that anybody has heard of.
	Seen uint64

	from *State
}

// Draft returns a mutable copy of the tables, nodes and settings of s.
func (s *State) Draft() *Draft {
	d := &Draft{Settings: s.Settings, Tables: map[int32]*Table{}, Nodes: map[int64]*Node{}, Seen: s.Index, from: s}
	for _, t := range s.tables {
		t := *t
		t.Shards = slices.Clone(t.Shards)
		d.Tables[t.ID] = &t
	}
	for id, n := range s.nodes {
		n := *n
		d.Nodes[id] = &n
	}
	return d
}

// State builds a catalog from the draft, which must not be changed afterwards. Whatever a Draft
// does not expose, such as history and rules, comes from the original. No two live tables may have
// the same name.
func (d *Draft) State() *State {
	s := *d.from
	s.Index = max(s.Index, d.Seen)
	s.Settings, s.nodes = d.Settings, d.Nodes
	s.load(d.Tables)
	return &s
}
