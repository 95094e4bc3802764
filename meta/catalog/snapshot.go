package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/key"
)

// snapshotFormat is the first byte of a snapshot.
const snapshotFormat = 1

// Snapshot encodes the whole state. Equal states give equal bytes. Lookup structures such as names
// and shares are left out, and rebuilt by load.
func (s *State) Snapshot() []byte {
	// Shards make up most of a large catalog. Growing the buffer step by step would allocate six
	// times its final size.
	const shardBytes = 160 // with three replicas, and a part of what its table takes
	size := 1
	for _, t := range s.tables {
		size += shardBytes * len(t.Shards)
	}
	return encode(append(make([]byte, 0, size), snapshotFormat), s.fields)
}

// Restore reads what Snapshot wrote. Bytes of a newer format, and damaged ones, give ErrMalformed.
func Restore(b []byte) (*State, error) {
	switch {
	case len(b) == 0 || b[0] < 1:
		return nil, fmt.Errorf("%w: not a catalog snapshot", ErrMalformed)
	case b[0] > snapshotFormat:
		return nil, fmt.Errorf(
			"%w: snapshot has format %d, but this build supports formats up to %d: start the server with the newer release",
			ErrMalformed, b[0], snapshotFormat)
	}
	s, tables := New(), map[int32]*Table{}
	if err := decode(b[1:], s.fields); err != nil {
		return nil, err
	}
	for _, t := range s.tables {
		if !t.Status.valid() || !t.sound() || tables[t.ID] != nil {
			return nil, fmt.Errorf("%w: table %d", ErrMalformed, t.ID)
		}
		tables[t.ID] = t
	}
	for _, n := range s.byAddress {
		s.nodes[n.ID] = n
	}
	s.load(tables)
	return s, nil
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

// fields is the layout of a snapshot. Every field that commands read must appear here or in the
// methods below, or a server that restores a snapshot will diverge from one that applied the log.
func (s *State) fields(f *codec) {
	settings := &s.Settings
	f.values(&s.Index, &s.Version, &s.Edited, &settings.ClusterName, (*int32)(&settings.Level), &settings.NextTableID)
	pairs(f, &settings.Options, 2, plain)
	f.values(&settings.ClusterID)
	list(f, &s.history, 2, func(e *Era, f *codec) { f.values(&e.Number, &e.End) })
	pairs(f, &s.purged, 2, plain)
	pointers(f, &s.tables, 8, (*Table).fields)
	pointers(f, &s.byAddress, 12, (*Node).fields)
	pairs(f, &s.metas, 4, func(m *Meta, f *codec) { f.values(&m.NodeID, &m.Address, (*uint8)(&m.State)) })
	f.values(&settings.ReleaseLevel)
	list(f, &s.events, 6, (*Event).fields)
	f.values(&s.base)
	embedded(f, &s.rules, (*acl.Rules).Text, parseRules)
	f.values(&s.plans, &s.modules)
}

// parseRules keeps the rules of a catalog that never had any nil, as they are in New.
func parseRules(text string) (*acl.Rules, error) {
	if text == "" {
		return nil, nil
	}
	return acl.ParseRules(text)
}

func (t *Table) fields(f *codec) {
	f.values(&t.ID, &t.Name, (*uint8)(&t.Status), &t.PartitionCount, &t.InitPartitionCount, &t.ReplicaCount, &t.Envs)
	f.values(&t.CreateUnixSec, &t.DropUnixSec, &t.ExpireUnixSec, &t.LeftSec, &t.Version, &t.Number)
	list(f, &t.Routes, 2, func(r *Route, f *codec) { f.values(&r.ID, &r.Partitions) })
	list(f, &t.Shards, 19, (*Shard).fields)
}

func (p *Shard) fields(f *codec) {
	list(f, &p.Initial, 7, (*Replica).fields)
	list(f, &p.Replicas, 7, (*Replica).fields)
	f.values(&p.NextReplicaID, &p.Term, &p.Leader, &p.FormedFrom, &p.TermBase)
	f.values(&p.Slots.From, &p.Slots.To, &p.MadeEnd, &p.SplitAt, &p.Attempt, &p.Child, &p.Parent, &p.Base)
	f.values(&p.Group, &p.FormedFromGroup, &p.Told)
	list(f, &p.Removed, 2, func(ids *IDs, f *codec) { f.values(&ids.From, &ids.To) })
	f.values(&p.Skip)
}

func (r *Replica) fields(f *codec) {
	f.values(&r.ID, &r.NodeID, &r.Voting, &r.Leaving, &r.Outdated, &r.Replaces, &r.Why)
}

func (n *Node) fields(f *codec) {
	n.registration(f)
	f.values(&n.AwaySinceUnixSec, &n.Missing, &n.Taken.Era, &n.Taken.Version)
}

// registration codes the fields that RegisterNode and snapshots have in common, so changing it
// changes both formats.
func (n *Node) registration(f *codec) {
	f.values(&n.ID, &n.Boot, &n.RPCAddress, &n.RaftAddress, &n.GossipAddress, &n.Version, &n.Zone)
	f.values((*uint8)(&n.State), &n.RegisteredUnixSec, &n.Position.Life, &n.Position.Log, &n.Cert, &n.ReleaseLevel)
}
