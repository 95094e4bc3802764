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

// maxPartitions bounds what a reply may make us allocate.
const maxPartitions = 1 << 20

// Partition is where one partition lives.
type Partition struct {
	Leader    *mux.Node // nil = none known
	Followers []*mux.Node
}

// Snapshot is one answer of a meta server. It is never changed.
type Snapshot struct {
	TableID, Count int32
	Partitions     []Partition
	// Number tells this table from others that have had its name, and NameTag makes servers refuse
	// requests once it has another name. Both are 0 if the meta server does not tell the number.
	Number  int64
	NameTag uint32
	// Model is that of the table; empty if the meta server does not tell it.
	Model string
	// Level is the cluster's release level; 0 if the meta server does not tell it.
	Level int32
	// SealKey encrypts page tokens; nil if the meta server does not tell it.
	SealKey []byte
	// Simulated says that the cluster tells its time without a release level, as only package fakekv does. It counts
	// TTLs by that time, which may jump, and knows no write ids.
	Simulated bool
}

// Pick places a partition hash.
func (s *Snapshot) Pick(hash uint64) int32 { return key.PartitionIndex(hash, s.Count) }

// snapshot validates a meta server's reply and converts it. A partition that the reply omits has no
// leader.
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

// AddressOf returns a server's IPv4 address or, if it has none, its name; "" if there is no server.
func AddressOf(packed *base.RPCAddress, named *base.HostPort) string {
	switch {
	case !packed.IsZero():
		return packed.String()
	case !named.IsZero():
		return named.String()
	}
	return ""
}

// agrees reports whether two snapshots are of the same table and name the same leaders for the given
// partitions, which must be those of s.
func (s *Snapshot) agrees(other *Snapshot, partitions []int32) bool {
	return s.sameTable(other) &&
		!slices.ContainsFunc(partitions, func(i int32) bool { return s.Partitions[i].Leader != other.Partitions[i].Leader })
}

// sameLeaders is agrees for all partitions. It is false if either snapshot is nil.
func (s *Snapshot) sameLeaders(other *Snapshot) bool {
	return s != nil && other != nil && s.sameTable(other) &&
		slices.EqualFunc(s.Partitions, other.Partitions, func(a, b Partition) bool { return a.Leader == b.Leader })
}

func (s *Snapshot) sameTable(other *Snapshot) bool {
	return s.TableID == other.TableID && s.Number == other.Number && s.Count == other.Count
}
