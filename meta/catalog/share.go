package catalog

import (
	"maps"
	"slices"

	"github.com/arionkv/arion/kv/setting"
)

// A node that hears of a change fetches all that it should hold, and writes that to its disk. A large cluster changes many
// times a second while it repairs itself, so a node only hears of what concerns it. See docs/design/0064.

// alwaysNotified is the number of nodes that are notified of a change to a table whether or not they
// hold a part of it. They can detect a rolled-back catalog even if all affected nodes are down. In
// a cluster no larger than this, every node is notified of every change.
const alwaysNotified = 16

// share indexes the catalog by node, so that a SYNC is answered without looking at all tables.
type share struct {
	tables  []int32 // of which it has a replica, ascending
	version uint64  // of the last change of a table that it must hear of
}

// TablesOn returns the ids of the tables that have a replica on a node, ascending. Do not change them.
func (s *State) TablesOn(nodeID int64) []int32 { return s.shares[nodeID].tables }

// VersionFor is the Version that a node must know, at least, to have nothing to fetch. After a restart of the meta server it
// may be higher than necessary.
func (s *State) VersionFor(nodeID int64) uint64 { return max(s.broadcast, s.shares[nodeID].version) }

// changedForAll notes a change that every node must hear of.
func (s *State) changedForAll() { s.Version, s.broadcast = s.Index, s.Index }

// changed announces a change of t to the nodes that hold a part of it now or did before this
// command. t must be the private copy, with all edits made.
func (s *State) changed(t *Table) {
	nodes := nodesOf(t.Shards)
	old := s.before.Table(t.ID)
	if old != nil {
		maps.Copy(nodes, nodesOf(old.Shards))
	}
	t.Version = s.Index
	s.notify(t.ID, nodes)
	s.followAudit(old, t)
}

// AuditedTable is a live table with the setting "audit", and its value.
type AuditedTable struct {
	ID          int32
	Name, Audit string
}

// Audited returns all such tables. Every node needs them: one that only forwards a request is the
// last to know who sent it. Do not change the slice.
func (s *State) Audited() []AuditedTable { return s.audited }

// followAudit tells all nodes if a change of a table alters Audited. Either side may be nil.
func (s *State) followAudit(old, t *Table) {
	if now := auditOf(t); now != auditOf(old) || now != "" && t.Name != old.Name {
		s.findAudited()
		s.changedForAll()
	}
}

func (s *State) findAudited() {
	s.audited = nil
	for _, t := range s.tables {
		if level := auditOf(t); level != "" {
			s.audited = append(s.audited, AuditedTable{t.ID, t.Name, level})
		}
	}
}

func auditOf(t *Table) string {
	if t == nil || !t.Live() {
		return ""
	}
	return t.Envs[setting.AuditName]
}

// changedShard notes that a replica came or went. The other members have nothing to do for that, but hear of it all the same:
// they then refuse an older copy of the catalog, which would give the replica's id out again.
func (s *State) changedShard(t *Table, shard int32) {
	t.Version = s.Index
	s.notify(t.ID, nodesOf([]Shard{*s.before.Shard(t.ID, shard), t.Shards[shard]}))
}

// notify raises the version for the given nodes, among which are all that gained or lost a part in the table, and for the
// alwaysNotified ones. It owns the map.
func (s *State) notify(tableID int32, nodes map[int64]bool) {
	for i := range min(alwaysNotified, len(s.byAddress)) {
		nodes[s.byAddress[i*max(alwaysNotified, len(s.byAddress))/alwaysNotified].ID] = true // far apart: neighbours fail together
	}
	var holders map[int64]bool
	if t := s.Table(tableID); t != nil {
		holders = nodesOf(t.Shards)
	}
	s.Version, s.shares = s.Index, maps.Clone(s.shares)
	for node := range nodes {
		tables := s.shares[node].tables
		switch at, had := slices.BinarySearch(tables, tableID); {
		case holders[node] && !had:
			tables = slices.Insert(slices.Clip(tables), at, tableID)
		case !holders[node] && had:
			tables = slices.Concat(tables[:at], tables[at+1:])
		}
		s.shares[node] = share{tables, s.Index}
	}
}

func nodesOf(shards []Shard) map[int64]bool {
	nodes := map[int64]bool{}
	for i := range shards {
		for _, r := range shards[i].Replicas {
			nodes[r.NodeID] = true
		}
	}
	return nodes
}
