package catalog

import (
	"cmp"
	"maps"
	"slices"
)

// A node may discard a replica only on positive evidence: the catalog records that the table was
// purged or that the replica was removed from its shard. These tombstones are kept forever. The
// mere absence of a replica proves nothing, because the catalog may have been restored from a copy
// that predates it.

// IDs is a range of replica ids. Both ends are inclusive.
type IDs struct{ From, To int64 }

// Remove records a tombstone for a replica id, keeping p.Removed sorted and its ranges merged. It
// does not change p.Replicas.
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

// purge deletes a table and leaves a tombstone with its number and id.
func (s *State) purge(t *Table) {
	s.deleteTable(t.ID)
	s.purged = maps.Clone(s.purged)
	s.purged[t.Number] = t.ID
	s.notify(t.ID, nodesOf(t.Shards))
}

// Purged gives the ids of the tables that were purged, or given up before they were there, by number. Another table may have
// got the id, if a catalog was lost. Do not change it.
func (s *State) Purged() map[int64]int32 { return s.purged }

// Gone reports whether a tombstone covers the replica, so that its data may be deleted. The table's
// random number must match as well as its id, which another catalog may have given to another
// table.
func (s *State) Gone(tableID int32, number int64, index int32, replicaID int64) bool {
	if id, purged := s.purged[number]; purged {
		return id == tableID
	}
	t, p := s.Table(tableID), s.Shard(tableID, index)
	return p != nil && t.Number == number && p.HasRemoved(replicaID)
}
