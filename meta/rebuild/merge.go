// Package rebuild puts a catalog together from what replica servers hold, when the metas, or a majority of them, were lost.
//
// Each server keeps the last answer of the metas that it acted on, some keep a copy of the whole catalog, and the raft logs know
// who belongs to each group. Merge is a function of all that: it opens nothing, asks nobody, and gives no data up. Where two
// sources disagree the later one wins; what nobody can tell is left as it is and noted, with what to do next.
//
// It is used offline by meta.Recover and meta.Rebuild, and on a running leader by the catalog.merge
// command.
package rebuild

import (
	"cmp"
	"maps"
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
)

// idGap is the number of table and replica ids skipped after the metas were lost. They may have
// handed out ids that no surviving copy or reachable server knows of, and these must not be used
// again.
const idGap = 100

// Options of Merge.
type Options struct {
	// Lost tells that the base is what is left of metas that were lost. Otherwise it is in use.
	Lost bool
	// Led reports whether a shard has a leader at work that this catalog hears from: raft tells all about it. nil: none has.
	Led        func(t *catalog.Table, index int32) bool
	NowUnixSec int64
	// ReserveSec is how long a table that only the replica servers know to be dropped can be recalled.
	// They do not know the time that its drop named, so catalog.DefaultReserve is the least.
	ReserveSec int64
}

// Result is a catalog and what is to be known about it.
type Result struct {
	State *catalog.State
	Notes []Note
}

// Merge puts what servers hold into base.
//
// base is not modified. The steps are:
//
//	servers  add the nodes that base does not know
//	hear     add the tables and assignments of servers that are ahead of base
//	raft     correct the memberships by what the groups' logs have committed
//	takeOff  remove replicas that their servers have already given up
//	settle   make the shards cover all slots, and raise the id counters
//	names    resolve duplicate table names
//	missing  note what could not be recovered
func Merge(base *catalog.State, from []*arion.HoldingsResponse, o Options) Result {
	m := &merger{o: o, base: base, d: base.Draft(), learned: map[shardID]uint64{}, members: map[int64]*arion.HeldReplica{}}
	m.from = slices.SortedFunc(slices.Values(from), func(a, b *arion.HoldingsResponse) int {
		return cmp.Or(cmp.Compare(b.Obeyed.Version, a.Obeyed.Version), cmp.Compare(a.Node.NodeID, b.Node.NodeID))
	})
	m.servers()
	for _, h := range m.from {
		m.hear(h)
	}
	m.raft()
	for _, h := range m.from {
		m.takeOff(h)
	}
	m.settle()
	m.names()
	m.missing()
	return Result{State: m.d.State(), Notes: m.notes}
}

type shardID struct{ table, shard int32 }

type merger struct {
	o    Options
	base *catalog.State
	d    *catalog.Draft
	from []*arion.HoldingsResponse // those that heard from the metas last come first
	// learned is the version of the table by which a shard is known, if not that of the base.
	learned map[shardID]uint64
	members map[int64]*arion.HeldReplica // by group: a replica with its newest membership
	notes   []Note
}

// servers adds unknown nodes to the draft and takes each node's addresses from its latest start.
// For a server that is ahead of the base it sets Node.Taken, so that its next SYNC is accepted.
// After a loss, the nodes that did not answer are marked Missing.
func (m *merger) servers() {
	for _, h := range m.from {
		for _, e := range append([]*arion.NodeEndpoint{h.Node}, h.Nodes...) {
			if old := m.d.Nodes[e.NodeID]; old == nil || old.Boot < e.Boot {
				m.d.Nodes[e.NodeID] = m.nodeOf(e, old)
			}
		}
		if place := placeOf(h); !m.follows(h) && place.Era != 0 {
			m.d.Nodes[h.Node.NodeID].Taken = place
		}
		m.d.Seen = max(m.d.Seen, uint64(h.Obeyed.Version))
	}
	for _, n := range m.d.Nodes {
		n.Missing = n.Missing || m.o.Lost
		if m.o.Lost && n.State != catalog.NodeReplaced { // nobody would date the absence of a replaced one again
			n.AwaySinceUnixSec = 0 // whoever comes back now has the whole repair delay for it
		}
	}
	for _, h := range m.from {
		m.d.Nodes[h.Node.NodeID].Missing = false
	}
}

// follows reports whether the base has been where the server is: it knows all that the server was told.
func (m *merger) follows(h *arion.HoldingsResponse) bool {
	return m.base.JudgeNode(h.Node.NodeID, placeOf(h)) == catalog.Followed
}

func placeOf(h *arion.HoldingsResponse) catalog.Position {
	return catalog.Position{Era: h.Obeyed.Era, Version: uint64(h.Obeyed.Version)}
}

func (m *merger) nodeOf(e *arion.NodeEndpoint, old *catalog.Node) *catalog.Node {
	n := catalog.Node{ID: e.NodeID, State: catalog.NodeActive, RegisteredUnixSec: m.o.NowUnixSec}
	if old != nil {
		n = *old
	}
	n.Boot, n.RPCAddress, n.RaftAddress, n.GossipAddress = e.Boot, e.RPCAddress, e.RaftAddress, e.GossipAddress
	n.Version, n.Zone = e.Version, e.Zone
	return &n
}

// hear notes the newest raft membership of each group on one server. If the server has seen a later
// catalog than the base, it also merges the server's tables and assignments.
func (m *merger) hear(h *arion.HoldingsResponse) {
	for _, r := range h.Held {
		if best := m.members[r.Group]; len(r.Members) > 0 && (best == nil || best.ConfigIndex < r.ConfigIndex) {
			m.members[r.Group] = r
		}
	}
	if m.follows(h) {
		return
	}
	told := map[int32]uint64{}
	for _, c := range h.Tables {
		m.table(c, h)
		told[c.TableID] = uint64(c.Version)
	}
	for _, a := range h.Replicas {
		m.assignment(a, h, told[a.TableID])
	}
}

// takeOff removes the replicas that the draft places on h's server although the server, with
// information at least as recent, neither holds them nor is assigned them. Left in, they would be
// started empty under ids that may already have voted.
func (m *merger) takeOff(h *arion.HoldingsResponse) {
	there := map[arion.ReplicaRef]bool{}
	for _, a := range h.Replicas {
		there[arion.ReplicaRef{Group: a.Group, ReplicaID: a.ReplicaID}] = true
	}
	for _, r := range h.Held {
		there[arion.ReplicaRef{Group: r.Group, ReplicaID: r.ReplicaID}] = true
	}
	for _, t := range m.d.Tables {
		for i := range t.Shards {
			p := &t.Shards[i]
			if !m.knowsLess(shardID{t.ID, int32(i)}, uint64(h.Obeyed.Version)) {
				continue
			}
			for _, r := range p.Replicas {
				if r.NodeID == h.Node.NodeID && !there[arion.ReplicaRef{Group: p.Group, ReplicaID: r.ID}] {
					p.Remove(r.ID) // no data goes by that: there is none
				}
			}
			p.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), func(r catalog.Replica) bool { return p.HasRemoved(r.ID) })
		}
	}
}

// table merges one server's description of a table. The higher version wins, and a purged table is
// never brought back.
func (m *merger) table(c *arion.TableConfig, h *arion.HoldingsResponse) {
	if _, purged := m.base.Purged()[c.Number]; purged {
		return
	}
	t := m.d.Tables[c.TableID]
	switch {
	case t == nil:
		t = &catalog.Table{ID: c.TableID, Number: c.Number, Status: catalog.StatusAvailable, CreateUnixSec: c.CreateUnixSec}
		m.d.Tables[t.ID] = t
	case t.Number != c.Number:
		m.note(SameID,
			"table %d is %q in the catalog but %q on %s: that server keeps its replicas of %[3]q but does not open them",
			t.ID, t.Name, c.Name, h.Node.RPCAddress)
		return
	case t.Version >= uint64(c.Version):
		return
	}
	t.Name, t.Envs, t.ReplicaCount, t.Version = c.Name, maps.Clone(c.Envs), c.ReplicaCount, uint64(c.Version)
	t.PartitionCount, t.Routes = c.PartitionCount, routesOf(c)
	if t.InitPartitionCount == 0 {
		t.InitPartitionCount = t.Routes[0].Partitions
	}
	switch {
	case c.Dropped && t.Live():
		t.Drop(m.o.NowUnixSec, max(m.o.ReserveSec, catalog.DefaultReserve))
	case !c.Dropped && !t.Live():
		t.Revive()
	}
}

func routesOf(c *arion.TableConfig) []catalog.Route {
	out := []catalog.Route{}
	for _, r := range c.Routes {
		out = append(out, catalog.Route{ID: r.ID, Partitions: r.PartitionCount})
	}
	if len(out) == 0 {
		out = append(out, catalog.Route{ID: c.TableID, Partitions: c.PartitionCount})
	}
	return out
}

// assignment takes what a server was told to hold, when the table was of the given version.
func (m *merger) assignment(a *arion.ReplicaAssignment, h *arion.HoldingsResponse, version uint64) {
	t := m.d.Tables[a.TableID]
	if t == nil || t.Number != a.TableNumber || a.Shard < 0 || a.Shard >= catalog.MaxShards || !slotsOf(a).Valid() {
		return // purged, or makes no sense
	}
	if missing := int(a.Shard) + 1 - len(t.Shards); missing > 0 {
		t.Shards = append(t.Shards, make([]catalog.Shard, missing)...)
	}
	p, id := &t.Shards[a.Shard], shardID{a.TableID, a.Shard}
	newer := m.knowsLess(id, version)
	if p.Group != a.Group {
		if p.Group != 0 && !newer {
			m.note(FormerGroup, "%s.%d was rebuilt without %s: that server's replica of the shard is kept and stays closed",
				t.Name, a.Shard, h.Node.RPCAddress)
			return
		}
		*p, newer = anew(p, a), true
	}
	if newer {
		m.learned[id] = max(version, 1)
		splitOf(t, a)
		p.Skip = a.SkipEntries
	}
	addAssigned(p, a, h.Node.NodeID)
}

// addAssigned enters the replica of an assignment, unless it was removed since. A replica that was
// ever outdated stays so, however old the assignment is.
func addAssigned(p *catalog.Shard, a *arion.ReplicaAssignment, nodeID int64) {
	p.Replicas = slices.Clone(p.Replicas)
	if at := slices.IndexFunc(p.Replicas, func(r catalog.Replica) bool { return r.ID == a.ReplicaID }); at >= 0 {
		p.Replicas[at].Outdated = p.Replicas[at].Outdated || a.Outdated
	} else if !p.HasRemoved(a.ReplicaID) {
		p.Replicas = append(p.Replicas, catalog.Replica{ID: a.ReplicaID, NodeID: nodeID, Voting: !a.Join, Outdated: a.Outdated, Why: catalog.ForRepair})
	}
}

// knowsLess reports whether information from the given version may override the draft's view of a
// shard. It must be at least as recent, and the shard must not have a working leader under the
// running catalog.
func (m *merger) knowsLess(id shardID, version uint64) bool {
	return m.told(id) <= version && (m.o.Led == nil || m.base.Shard(id.table, id.shard) == nil || !m.o.Led(m.base.Table(id.table), id.shard))
}

// told is the version of the table by which a shard is known.
func (m *merger) told(id shardID) uint64 {
	p := m.base.Shard(id.table, id.shard)
	switch v := m.learned[id]; {
	case v != 0:
		return v
	case p == nil:
		return 0
	case p.Told != 0 && p.Leader == 0:
		return p.Told
	}
	return m.base.Table(id.table).Version
}

// anew builds a shard from an assignment whose raft group the draft does not know, because the
// shard is new to it or was re-formed. The replicas of the previous group are recorded as removed.
func anew(old *catalog.Shard, a *arion.ReplicaAssignment) catalog.Shard {
	p := catalog.Shard{
		Group: a.Group, FormedFrom: a.FormedFrom, FormedFromGroup: a.FormedFromGroup, NextReplicaID: old.NextReplicaID, Removed: old.Removed,
		Term: old.Term, TermBase: old.Term,
	}
	for _, r := range old.Replicas {
		p.Remove(r.ID)
	}
	for _, r := range a.InitialMembers {
		p.Initial = append(p.Initial, catalog.Replica{ID: r.ReplicaID, NodeID: r.NodeID, Voting: true})
	}
	p.Replicas = slices.Clone(p.Initial)
	return p
}

func slotsOf(a *arion.ReplicaAssignment) key.Slots {
	return key.Slots{From: uint32(a.FirstSlot), To: uint32(a.EndSlot)}
}

// splitOf reads from an assignment what the shard holds, and how far its split is; see reconcile.Desired, which wrote it so.
func splitOf(t *catalog.Table, a *arion.ReplicaAssignment) {
	p := &t.Shards[a.Shard]
	p.Slots, p.MadeEnd = slotsOf(a), uint32(a.MadeEnd)
	p.SplitAt, p.Attempt, p.Child = 0, 0, 0
	if a.SplitAt != 0 && (a.SplitAt < a.EndSlot || a.KeepBelow > a.EndSlot) {
		p.SplitAt, p.Attempt = uint32(a.SplitAt), a.SplitAttempt
	}
	if a.Base != nil {
		p.Parent, p.Base = a.Base.Parent, a.Base.Attempt
	}
}
