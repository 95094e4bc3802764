package catalog

import (
	"cmp"
	"maps"
	"slices"
)

// Data on a node goes only if the catalog remembers that it may: the table was purged, or the replica taken out of its
// shard. Both are remembered for ever. That something is missing from a catalog says nothing, it may be an older copy.

// IDs are the replica ids From to To.
type IDs struct{ From, To int64 }

// Remove notes that a replica id was given out and is taken back for ever.
func (p *Shard) Remove(id int64) {
	ids := append(slices.Clone(p.Removed), IDs{id, id})
	slices.SortFunc(ids, func(a, b IDs) int { return cmp.Compare(a.From, b.From) })
	merged := ids[:1]
	for _, next := range ids[1:] {
		if last := &merged[len(merged)-1]; next.From <= last.To+1 {
			last.To = max(last.To, next.To)
			continue
		}
		merged = append(merged, next)
	}
	p.Removed = merged
}

// HasRemoved reports whether a replica with this id was taken out of the shard.
func (p *Shard) HasRemoved(id int64) bool {
	return slices.ContainsFunc(p.Removed, func(r IDs) bool { return r.From <= id && id <= r.To })
}

// purge forgets a table but for its numbers.
func (s *State) purge(t *Table) {
	s.deleteTable(t.ID)
	s.purged = maps.Clone(s.purged)
	s.purged[t.Number] = t.ID
	s.notify(t.ID, nodesOf(t.Shards))
}

// Purged gives the ids of the tables that were purged, or given up before they were there, by number. Another table may have
// got the id, if a catalog was lost. Do not change it.
func (s *State) Purged() map[int64]int32 { return s.purged }

// Gone reports whether the data of a replica may go, wherever it lies.
func (s *State) Gone(tableID int32, number int64, index int32, replicaID int64) bool {
	if id, purged := s.purged[number]; purged {
		return id == tableID
	}
	t, p := s.Table(tableID), s.Shard(tableID, index)
	return p != nil && t.Number == number && p.HasRemoved(replicaID)
}
