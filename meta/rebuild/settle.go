package rebuild

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
)

// raft corrects each shard's replicas with the latest raft membership found on any server's disk.
// When merging into a live catalog, it touches only shards that the merge has learned about.
// Replicas that the catalog has and raft does not mention are left to the reconciler.
func (m *merger) raft() {
	for _, t := range m.tables() {
		for i := range t.Shards {
			p := &t.Shards[i]
			r := m.members[p.Group]
			if r != nil && p.Group != 0 && (m.o.Lost || m.learned[shardID{t.ID, int32(i)}] != 0) {
				p.Replicas = membersOf(p, r)
			}
		}
	}
}

// membersOf merges the raft membership in held with p.Replicas and returns the result. It also
// records held's removals in p. A removal known to either side wins, since replica ids are never
// reused.
func membersOf(p *catalog.Shard, held *arion.HeldReplica) []catalog.Replica {
	for _, id := range held.Removed {
		p.Remove(id)
	}
	out := slices.DeleteFunc(slices.Clone(p.Replicas), func(r catalog.Replica) bool { return p.HasRemoved(r.ID) })
	for _, member := range held.Members {
		if p.HasRemoved(member.ReplicaID) {
			continue
		}
		at := slices.IndexFunc(out, func(r catalog.Replica) bool { return r.ID == member.ReplicaID })
		if at < 0 {
			out = append(out, catalog.Replica{ID: member.ReplicaID, NodeID: member.NodeID, Why: catalog.ForRepair})
			at = len(out) - 1
		}
		out[at].Voting = member.Voting
	}
	return out
}

// settle restores the catalog's invariants after a merge: shards cover all slots, and the next
// table and replica ids exceed all that were seen. If the catalog was lost, ids skip a further
// idGap, because unreachable servers may hold higher ones.
func (m *merger) settle() {
	gap := int64(0)
	if m.o.Lost {
		gap = idGap
	}
	next := int64(m.base.Settings.NextTableID)
	for _, id := range m.base.Purged() {
		next = max(next, int64(id)+1+gap)
	}
	for _, h := range m.from {
		for _, r := range h.Held {
			next = max(next, int64(r.TableID)+1+gap)
			m.seen(r)
		}
	}
	for _, t := range m.tables() {
		next = max(next, int64(max(t.ID, t.Route().ID))+1+gap)
		settleSlots(t)
		if m.o.Lost && t.Live() {
			t.Revive() // a creation that is not finished would be given up, and data with it
		}
		for i := range t.Shards {
			raise(&t.Shards[i], gap)
			if m.o.Lost {
				t.Shards[i].Told, t.Shards[i].Leader = max(1, m.told(shardID{t.ID, int32(i)})), 0
			}
		}
	}
	m.d.Settings.NextTableID = int32(min(next, 1<<31-1))
}

// raise puts the next replica id above all that the shard has seen.
func raise(p *catalog.Shard, gap int64) {
	for _, r := range p.Replicas {
		p.NextReplicaID = max(p.NextReplicaID, r.ID+1)
	}
	for _, r := range p.Removed {
		p.NextReplicaID = max(p.NextReplicaID, r.To+1)
	}
	if p.Group != 0 {
		p.NextReplicaID += gap
	}
}

// seen puts the next replica id of a shard above that of a replica which lies somewhere.
func (m *merger) seen(r *arion.HeldReplica) {
	t := m.d.Tables[r.TableID]
	if t != nil && t.Number == r.TableNumber && r.Shard >= 0 && int(r.Shard) < len(t.Shards) {
		p := &t.Shards[r.Shard]
		p.NextReplicaID = max(p.NextReplicaID, r.ReplicaID+1)
	}
}

// settleSlots makes a table's shards cover every slot exactly once. Their descriptions may date
// from before and after a split, so a shard that overlaps the next is cut where that one begins. A
// gap is filled with a placeholder shard without replicas.
func settleSlots(t *catalog.Table) {
	var known []int
	for i := range t.Shards {
		if t.Shards[i].Group == 0 {
			// The number of a placeholder is a guess: its slots may have turned up in another shard.
			t.Shards[i].Slots = key.Slots{}
		}
		if t.Shards[i].Slots.Valid() {
			known = append(known, i)
		}
	}
	slices.SortStableFunc(known, func(a, b int) int { return cmp.Compare(t.Shards[a].Slots.From, t.Shards[b].Slots.From) })
	next := uint32(0)
	for at, i := range known {
		begin, end := t.Shards[i].Slots.From, uint32(key.SlotCount)
		if at+1 < len(known) {
			end = t.Shards[known[at+1]].Slots.From
		}
		if next < begin {
			addUnheld(t, key.Slots{From: next, To: begin})
		}
		p := &t.Shards[i]
		p.Slots.To = min(p.Slots.To, end)
		p.MadeEnd = max(p.MadeEnd, p.Slots.To)
		next = p.Slots.To
	}
	if next < key.SlotCount {
		addUnheld(t, key.Slots{From: next, To: key.SlotCount})
	}
	for i := range t.Shards {
		settleSplit(t, &t.Shards[i])
	}
}

// addUnheld adds a placeholder shard for slots that no reachable server accounts for, at the first
// unused shard number.
func addUnheld(t *catalog.Table, slots key.Slots) {
	at := slices.IndexFunc(t.Shards, func(s catalog.Shard) bool { return !s.Slots.Valid() })
	if at < 0 {
		at = len(t.Shards)
		t.Shards = append(t.Shards, catalog.Shard{})
	}
	t.Shards[at].Slots, t.Shards[at].MadeEnd = slots, slots.To
}

// settleSplit makes p's split fields agree with the merged slot ranges. If p still owns the split
// point, the split is pending and stays. If a child begins exactly there, p is linked to it.
// Otherwise the fields are stale and are cleared.
func settleSplit(t *catalog.Table, p *catalog.Shard) {
	if p.SplitAt == 0 || p.Slots.From < p.SplitAt && p.SplitAt < p.Slots.To {
		return
	}
	child := slices.IndexFunc(t.Shards, func(s catalog.Shard) bool { return s.Slots.From == p.SplitAt && s.Base != 0 })
	if p.Child = int32(child); child <= 0 || p.SplitAt != p.Slots.To {
		p.SplitAt, p.Attempt, p.Child = 0, 0, 0
	}
}

// names gives each live table a name of its own: the one that changed last keeps it.
func (m *merger) names() {
	tables := slices.DeleteFunc(m.tables(), func(t *catalog.Table) bool { return !t.Live() })
	slices.SortStableFunc(tables, func(a, b *catalog.Table) int { return cmp.Compare(b.Version, a.Version) })
	taken := map[string]*catalog.Table{}
	for _, t := range tables {
		taken[t.Name] = cmp.Or(taken[t.Name], t)
	}
	for _, t := range tables {
		if owner := taken[t.Name]; owner != t {
			old := t.Name
			t.Name = fmt.Sprintf("%.200s-%d", old, t.ID)
			for taken[t.Name] != nil {
				t.Name += "x"
			}
			m.note(SameName, "tables %d and %d are both named %q: table %d has been renamed to %q; rename it, or drop it "+
				"if it had been dropped before",
				owner.ID, t.ID, old, t.ID, t.Name)
		}
		taken[t.Name] = t
	}
}

// tables in order of their ids.
func (m *merger) tables() []*catalog.Table {
	return slices.SortedFunc(maps.Values(m.d.Tables), func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
}
