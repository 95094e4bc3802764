package catalog

import "github.com/arionkv/arion/idl/arion/fault"

// ReformMetas loads a recovered catalog into a newly bootstrapped meta group. All former members
// are marked as removed, and the survivor is entered under a new replica id. A catalog that has any
// member, node or table refuses it, so it cannot overwrite one that is in use.
type ReformMetas struct {
	Catalog   string // snapshot
	ReplicaID uint64 // of the survivor from now on
	NodeID    int64
	Address   string
}

// reformGap is added to the catalog's index when the meta group is re-formed. The lost members may
// have sent nodes versions that the survivor never applied, and new versions must be higher than
// those.
const reformGap = 1 << 20

func (c *ReformMetas) fields(f *codec) { f.values(&c.Catalog, &c.ReplicaID, &c.NodeID, &c.Address) }

func (c *ReformMetas) apply(s *State) Result {
	old, err := Restore([]byte(c.Catalog))
	if err != nil {
		return refuse(fault.Invalid, "invalid initial catalog: %v", err)
	}
	_, taken := old.metas[c.ReplicaID]
	switch {
	case len(s.metas) > 0 || len(s.nodes) > 0 || len(s.tables) > 0:
		return refuse(fault.WrongState, "cannot replace a catalog that is in use")
	case len(s.history) == 0:
		return refuse(fault.WrongState, "the new meta group has not started an era yet")
	case taken || c.ReplicaID == 0 || c.ReplicaID > maxMetaID || c.NodeID <= 0 || c.Address == "" || len(c.Address) > MaxAddressLen:
		return refuse(fault.Invalid, "replica id %d at %q on node %d is not valid for the surviving meta server",
			c.ReplicaID, c.Address, c.NodeID)
	}
	base := old.Index + reformGap
	index, eras := s.Index+base, s.history
	*s = *old
	for _, e := range eras { // begun by the group that is made now
		s.beginEra(e.Number)
	}
	s.base, s.Index = base, index
	s.changedForAll()
	// The map was just decoded and has no readers, so it can be changed in place.
	for id, m := range s.metas {
		m.State = MetaRemoved
		s.metas[id] = m
	}
	s.metas[c.ReplicaID] = Meta{NodeID: c.NodeID, Address: c.Address}
	return Result{}
}

// ReplaceCatalog installs the result of a merge (see meta/rebuild) in a running group. It is a
// compare-and-swap on Index: any command in between, which the replacement would undo, makes it
// fail with InvalidVersion.
type ReplaceCatalog struct {
	Index   uint64 // of the catalog that the new one was made from
	Catalog string // snapshot
}

func (c *ReplaceCatalog) fields(f *codec) { f.values(&c.Index, &c.Catalog) }
func (c *ReplaceCatalog) apply(s *State) Result {
	next, err := Restore([]byte(c.Catalog))
	switch {
	case err != nil:
		return refuse(fault.Invalid, "invalid replacement catalog: %v", err)
	case c.Index != s.before.Index:
		return refuse(fault.CatalogChanged, "the catalog was changed concurrently")
	}
	raise := max(s.Index, next.Index+1) - s.Index // above what nodes have seen
	index, base := s.Index+raise, s.base+raise
	*s = *next
	s.base, s.Index = base, index
	s.changedForAll()
	return Result{}
}
