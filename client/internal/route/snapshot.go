package route

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/kv/key"
)

// maxPartitions limits the memory that a routing reply can make the client allocate.
const maxPartitions = 1 << 20

// Partition lists the servers that hold one partition.
type Partition struct {
	Leader    *mux.Node // nil if no leader is known
	Followers []*mux.Node
}

// Snapshot is the routing of a table from one meta server reply. It is immutable.
type Snapshot struct {
	TableID, Count int32
	Partitions     []Partition
	// Number distinguishes this table from others that have had the same name. NameTag makes servers reject
	// requests once the table has been renamed. Both are 0 if the meta server does not report a table number.
	Number  int64
	NameTag uint32
	// Model is the table's model, or empty if the meta server does not report it.
	Model string
	// Level is the cluster's release level, or 0 if the meta server does not report it.
	Level int32
	// SealKey is the key that encrypts page tokens, or nil if the meta server does not provide one.
	SealKey []byte
	// Simulated is set if the cluster reports its time but no release level, which only package fakekv does.
	// Such a cluster computes TTLs from its own clock, which may jump, and does not support write IDs.
	Simulated bool
}

// Pick returns the index of the partition to which a hash belongs.
func (s *Snapshot) Pick(hash uint64) int32 { return key.PartitionIndex(hash, s.Count) }

// snapshot validates a meta server's routing reply and converts it to a Snapshot. A partition that the reply
// omits has no leader.
func (t *Table) snapshot(q *admin.QueryCfgResponse) (*Snapshot, error) {
	if q.PartitionCount < 1 || q.PartitionCount > maxPartitions || len(q.Partitions) == 0 {
		return nil, fmt.Errorf("%w: routing with %d partitions", wire.ErrMalformed, q.PartitionCount)
	}
	s := &Snapshot{TableID: q.AppID, Count: q.PartitionCount, Partitions: make([]Partition, q.PartitionCount), Model: q.GetModel()}
	s.SealKey = bytes.Clone(q.SealKey)
	s.Simulated = q.NowUnixMs != nil && q.ReleaseLevel == nil
	if q.TableNumber != nil {
		s.Number, s.NameTag = *q.TableNumber, frame.TagOf(t.name)
	}
	if q.ReleaseLevel != nil {
		s.Level = *q.ReleaseLevel
	}
	entries := make([]Partition, len(q.Partitions))
	for i, p := range q.Partitions {
		if p.Pid == nil || p.Pid.PartitionIndex < 0 || p.Pid.PartitionIndex >= s.Count {
			return nil, fmt.Errorf("%w: routing contains the invalid partition %v", wire.ErrMalformed, p.Pid)
		}
		entries[i] = t.partition(p)
		s.Partitions[p.Pid.PartitionIndex] = entries[i]
	}
	if q.EntryOf != nil && len(q.EntryOf) != len(s.Partitions) {
		return nil, fmt.Errorf("%w: routing covers %d of %d partitions", wire.ErrMalformed, len(q.EntryOf), s.Count)
	}
	for i, entry := range q.EntryOf {
		if entry < 0 || int(entry) >= len(entries) {
			return nil, fmt.Errorf("%w: routing for partition %d refers to entry %d, but there are %d entries",
				wire.ErrMalformed, i, entry, len(entries))
		}
		s.Partitions[i] = entries[entry]
	}
	return s, nil
}

func (t *Table) partition(p *admin.PartitionConfiguration) (at Partition) {
	if leader := AddressOf(p.Primary, p.HpPrimary); leader != "" {
		at.Leader = t.o.Pool.Node(leader)
	}
	for i, f := range p.Secondaries {
		var named *base.HostPort
		if i < len(p.HpSecondaries) {
			named = p.HpSecondaries[i]
		}
		if follower := AddressOf(f, named); follower != "" {
			at.Followers = append(at.Followers, t.o.Pool.Node(follower))
		}
	}
	return at
}

// AddressOf returns a server's IPv4 address or, if it has none, its host name. It returns "" if neither is
// set.
func AddressOf(packed *base.RPCAddress, named *base.HostPort) string {
	switch {
	case !packed.IsZero():
		return packed.String()
	case !named.IsZero():
		return named.String()
	}
	return ""
}

// agrees reports whether two snapshots describe the same table and have the same leaders for the given
// partitions, which must be valid indexes in s.
func (s *Snapshot) agrees(other *Snapshot, partitions []int32) bool {
	return s.sameTable(other) &&
		!slices.ContainsFunc(partitions, func(i int32) bool { return s.Partitions[i].Leader != other.Partitions[i].Leader })
}

// sameLeaders is like agrees for all partitions. It returns false if either snapshot is nil.
func (s *Snapshot) sameLeaders(other *Snapshot) bool {
	return s != nil && other != nil && s.sameTable(other) &&
		slices.EqualFunc(s.Partitions, other.Partitions, func(a, b Partition) bool { return a.Leader == b.Leader })
}

func (s *Snapshot) sameTable(other *Snapshot) bool {
	return s.TableID == other.TableID && s.Number == other.Number && s.Count == other.Count
}
