package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv/key"
)

// snapshotFormat is the first byte of a snapshot.
const snapshotFormat = 1

// Snapshot renders the whole state. Equal states give equal bytes.
//
// Fields are written without tags, so Restore must read them in the same order. Lookup structures
// such as names and shares are left out, and rebuilt by load.
func (s *State) Snapshot() []byte {
	e := encoder{buf: []byte{snapshotFormat}}
	e.uint(s.Index)
	e.uint(s.Version)
	e.uint(s.Edited)
	e.str(s.Settings.ClusterName)
	e.int(int64(s.Settings.Level))
	e.int(int64(s.Settings.NextTableID))
	e.numbers(s.Settings.Options)
	e.int(s.Settings.ClusterID)
	e.uint(uint64(len(s.history)))
	for _, era := range s.history {
		e.int(era.Number)
		e.uint(era.End)
	}
	e.uint(uint64(len(s.purged)))
	for _, number := range slices.Sorted(maps.Keys(s.purged)) {
		e.int(number)
		e.int(int64(s.purged[number]))
	}
	tables := s.Tables()
	e.uint(uint64(len(tables)))
	for _, t := range tables {
		putTable(&e, t)
	}
	nodes := s.Nodes()
	e.uint(uint64(len(nodes)))
	for _, n := range nodes {
		putNode(&e, n)
		e.int(n.AwaySinceUnixSec)
		e.bool(n.Missing)
		e.int(n.Taken.Era)
		e.uint(n.Taken.Version)
	}
	ids := slices.Sorted(maps.Keys(s.metas))
	e.uint(uint64(len(ids)))
	for _, id := range ids {
		e.uint(id)
		m := s.metas[id]
		e.int(m.NodeID)
		e.str(m.Address)
		e.uint(uint64(m.State))
	}
	e.int(int64(s.Settings.ReleaseLevel))
	e.events(s.events)
	e.uint(s.base)
	e.str(s.rules.Text())
	e.text(s.plans)
	e.text(s.modules)
	return e.buf
}

// Restore reads what Snapshot wrote. Bytes of a newer format, and damaged ones, give ErrMalformed.
func Restore(b []byte) (*State, error) {
	switch {
	case len(b) == 0 || b[0] < 1:
		return nil, fmt.Errorf("%w: not a snapshot of the catalog", ErrMalformed)
	case b[0] > snapshotFormat:
		return nil, fmt.Errorf("%w: snapshot of format %d, this build knows up to %d: start it with the newer release", ErrMalformed, b[0], snapshotFormat)
	}
	d := newDecoder(b[1:])
	s := New()
	s.Index, s.Version, s.Edited = d.Uint(), d.Uint(), d.Uint()
	s.Settings = Settings{ClusterName: d.str(), Level: Level(d.int32()), NextTableID: d.int32(), Options: d.numbers(), ClusterID: d.Int()}
	for n := d.Count(2); n > 0 && d.OK(); n-- {
		s.history = append(s.history, Era{Number: d.Int(), End: d.Uint()})
	}
	for n := d.Count(2); n > 0 && d.OK(); n-- {
		number := d.Int()
		s.purged[number] = d.int32()
	}
	tables := getTables(&d)
	s.restoreServers(&d)
	s.Settings.ReleaseLevel, s.events = d.int32(), d.events()
	s.base = d.Uint()
	if text := d.str(); text != "" {
		var err error
		if s.rules, err = auth.ParseRules(text); err != nil {
			d.Fail("rules: " + err.Error())
		}
	}
	s.plans, s.modules = d.text(), d.text()
	if err := d.Finish(); err != nil {
		return nil, err
	}
	s.load(tables)
	return s, nil
}

// restoreServers reads the replica servers and then the meta servers of a snapshot.
func (s *State) restoreServers(d *decoder) {
	for n := d.Count(12); n > 0 && d.OK(); n-- {
		node := getNode(d)
		node.AwaySinceUnixSec, node.Missing, node.Taken = d.Int(), d.bool(), Place{d.Int(), d.Uint()}
		s.nodes[node.ID] = node
	}
	for n := d.Count(4); n > 0 && d.OK(); n-- {
		id := d.Uint()
		s.metas[id] = Meta{NodeID: d.Int(), Address: d.str(), State: MetaState(d.Uint())}
	}
}

func getTables(d *decoder) map[int32]*Table {
	tables := map[int32]*Table{}
	for n := d.Count(8); n > 0 && d.OK(); n-- {
		t := getTable(d)
		if d.OK() && (!t.Status.valid() || !t.sound() || tables[t.ID] != nil) {
			d.Fail("table")
		}
		tables[t.ID] = t
	}
	return tables
}

// sound reports whether a decoded table is consistent: its shards cover every slot exactly once,
// parent and child indexes are in range, it has a route, and its partition count is a valid power
// of two.
func (t *Table) sound() bool {
	shards := slices.Clone(t.Shards)
	slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.Slots.From, b.Slots.From) })
	next := uint32(0)
	for _, s := range shards {
		if s.Slots == (key.Slots{}) && len(s.Initial) == 0 {
			continue // the catalog was rebuilt without whoever holds it
		}
		if s.Slots.From != next || !s.Slots.Valid() || min(s.Child, s.Parent) < 0 || int(max(s.Child, s.Parent)) >= len(shards) {
			return false
		}
		next = s.Slots.To
	}
	n := t.PartitionCount
	return next == key.SlotCount && len(t.Routes) > 0 && n > 0 && n&(n-1) == 0 && n <= MaxPartitions
}

// putTable writes a table with its routes and shards. A new field of Table or Shard must be added
// here and in getTable, or a server that restores a snapshot will diverge from one that applied the
// log.
func putTable(e *encoder, t *Table) {
	e.int(int64(t.ID))
	e.str(t.Name)
	e.uint(uint64(t.Status))
	e.int(int64(t.PartitionCount))
	e.int(int64(t.InitPartitionCount))
	e.int(int64(t.ReplicaCount))
	e.text(t.Envs)
	e.int(t.CreateUnixSec)
	e.int(t.DropUnixSec)
	e.int(t.ExpireUnixSec)
	e.int(t.LeftSec)
	e.uint(t.Version)
	e.int(t.Number)
	e.uint(uint64(len(t.Routes)))
	for _, r := range t.Routes {
		e.int(int64(r.ID))
		e.int(int64(r.Partitions))
	}
	e.uint(uint64(len(t.Shards)))
	for i := range t.Shards {
		p := &t.Shards[i]
		e.replicas(p.Initial)
		e.replicas(p.Replicas)
		e.int(p.NextReplicaID)
		e.int(p.Term)
		e.int(p.Leader)
		e.int(p.FormedFrom)
		e.int(p.TermBase)
		for _, slot := range []uint32{p.Slots.From, p.Slots.To, p.MadeEnd, p.SplitAt} {
			e.uint(uint64(slot))
		}
		for _, n := range []int32{p.Attempt, p.Child, p.Parent, p.Base} {
			e.int(int64(n))
		}
		e.int(p.Group)
		e.int(p.FormedFromGroup)
		e.uint(p.Told)
		e.uint(uint64(len(p.Removed)))
		for _, ids := range p.Removed {
			e.int(ids.From)
			e.int(ids.To)
		}
		e.ints(p.Skip)
	}
}

func getTable(d *decoder) *Table {
	t := &Table{
		ID: d.int32(), Name: d.str(), Status: Status(d.Uint()),
		PartitionCount: d.int32(), InitPartitionCount: d.int32(), ReplicaCount: d.int32(),
		Envs: d.text(), CreateUnixSec: d.Int(), DropUnixSec: d.Int(), ExpireUnixSec: d.Int(), LeftSec: d.Int(), Version: d.Uint(),
		Number: d.Int(),
	}
	for n := d.Count(2); n > 0 && d.OK(); n-- {
		t.Routes = append(t.Routes, Route{d.int32(), d.int32()})
	}
	for n := d.Count(19); n > 0 && d.OK(); n-- {
		p := Shard{Initial: d.replicas(), Replicas: d.replicas(), NextReplicaID: d.Int(), Term: d.Int(), Leader: d.Int(),
			FormedFrom: d.Int(), TermBase: d.Int(),
			Slots: key.Slots{From: d.slot(), To: d.slot()}, MadeEnd: d.slot(), SplitAt: d.slot(),
			Attempt: d.int32(), Child: d.int32(), Parent: d.int32(), Base: d.int32(), Group: d.Int(), FormedFromGroup: d.Int(), Told: d.Uint()}
		for n := d.Count(2); n > 0 && d.OK(); n-- {
			p.Removed = append(p.Removed, IDs{d.Int(), d.Int()})
		}
		p.Skip = d.ints()
		t.Shards = append(t.Shards, p)
	}
	return t
}

// putNode writes the fields of a node that RegisterNode and snapshots have in common, so changing
// it changes both formats. Snapshot appends the remaining fields itself.
func putNode(e *encoder, n *Node) {
	e.int(n.ID)
	e.int(n.Boot)
	e.str(n.RPCAddress)
	e.str(n.RaftAddress)
	e.str(n.GossipAddress)
	e.str(n.Version)
	e.str(n.Zone)
	e.uint(uint64(n.State))
	e.int(n.RegisteredUnixSec)
	e.place(n.Place)
	e.str(n.Cert)
	e.int(int64(n.ReleaseLevel))
}

func getNode(d *decoder) *Node {
	return &Node{
		ID: d.Int(), Boot: d.Int(), RPCAddress: d.str(), RaftAddress: d.str(), GossipAddress: d.str(),
		Version: d.str(), Zone: d.str(), State: NodeState(d.Uint()), RegisteredUnixSec: d.Int(), Place: d.place(), Cert: d.str(),
		ReleaseLevel: d.int32(),
	}
}
