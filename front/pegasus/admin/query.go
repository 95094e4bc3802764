package admin

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// queryConfig returns a table's routing information: the servers that hold each partition.
func (s *front) queryConfig(ctx context.Context, state *catalog.State, q *admin.QueryCfgRequest, r *admin.QueryCfgResponse) error {
	t, err := s.AwaitRoutes(ctx, state, q.AppName)
	if fault.Of(err) == fault.NoTable {
		return fault.Wrap(fault.NotFound, err)
	}
	if err == nil {
		*r = *s.config(state, t, q)
	}
	return err
}

// localRoutes answers a routing query from this server's own catalog and tracker, which keeps clients working
// while the meta servers have no leader. A stale route is harmless, because a replica that is not the leader
// rejects the request. A stale "no such table" would be harmful, so localRoutes returns nil if the table is
// not found.
func (s *front) localRoutes(q *admin.QueryCfgRequest) *admin.QueryCfgResponse {
	state := s.Group.State()
	t, err := api.Routable(state, q.AppName)
	if err != nil || s.Group.Removed() {
		return nil
	}
	return s.config(state, t, q)
}

// config builds a routing table with one entry per partition. Entries for the same shard are shallow copies
// that share their address lists. If the client asks for shards, it gets one entry per shard instead, which
// is much cheaper for both sides for most tables.
func (s *front) config(state *catalog.State, t *catalog.Table, q *admin.QueryCfgRequest) *admin.QueryCfgResponse {
	r := &admin.QueryCfgResponse{
		Err: base.ErrorCodeOf(code.OK), AppID: t.Route().ID, PartitionCount: t.PartitionCount, IsStateful: true,
		Partitions: []*admin.PartitionConfiguration{},
	}
	if q.WantsNumber != nil && *q.WantsNumber {
		r.TableNumber, r.Model = new(t.Number), new(cmp.Or(t.Envs[setting.ModelName], "records"))
		r.ReleaseLevel, r.NowUnixMs = new(state.Settings.ReleaseLevel), new(s.Now().UnixMilli())
	}
	if q.GetWantsSealKey() {
		r.SealKey = s.sealKeyOf(t)
	}
	if q.GetWantsShards() && len(q.PartitionIndices) == 0 {
		for shard := range t.Shards {
			r.Partitions = append(r.Partitions, s.shardConfig(state, t, int32(shard)))
		}
		r.EntryOf = t.ByPartition()
		return r
	}
	shards, known := t.ByPartition(), make([]*admin.PartitionConfiguration, len(t.Shards))
	for _, i := range wanted(q.PartitionIndices, t.PartitionCount) {
		shard := shards[i]
		if known[shard] == nil {
			known[shard] = s.shardConfig(state, t, shard)
		}
		p := *known[shard]
		p.Pid = &base.Gpid{AppID: r.AppID, PartitionIndex: i}
		r.Partitions = append(r.Partitions, &p)
	}
	return r
}

// wanted returns the requested partition indexes, without duplicates and invalid indexes. If no valid index was
// requested, it returns all indexes from 0 to count-1.
func wanted(asked []int32, count int32) []int32 {
	seen := make(map[int32]bool, min(len(asked), int(count)))
	var out []int32
	for _, i := range asked {
		if i >= 0 && i < count && !seen[i] {
			seen[i] = true
			out = append(out, i)
		}
	}
	if len(out) > 0 {
		return out
	}
	for i := range count {
		out = append(out, i)
	}
	return out
}

// shardConfig builds the routing entry that all partitions of a shard share, with the index of the shard's
// first partition. The primary is the zero address if there is no leader.
//
// A secondary without an IPv4 address is omitted from both address lists, so that the lists stay parallel. It
// is kept if the leader has no IPv4 address either, because on an IPv6 network clients use only the host
// names.
func (s *front) shardConfig(state *catalog.State, t *catalog.Table, index int32) *admin.PartitionConfiguration {
	shard := s.Shard(state, t, index)
	p := &admin.PartitionConfiguration{
		Pid:    &base.Gpid{AppID: t.ID, PartitionIndex: key.PartitionAt(uint16(t.Shards[index].Slots.From), t.PartitionCount)},
		Ballot: shard.Term, MaxReplicaCount: t.ReplicaCount, LastCommittedDecree: shard.Applied,
		Primary: s.packed(shard.Leader), HpPrimary: base.HostPortOf(shard.Leader),
		Secondaries: []*base.RPCAddress{}, LastDrops: []*base.RPCAddress{}, HpSecondaries: []*base.HostPort{}, HpLastDrops: []*base.HostPort{},
	}
	for _, addr := range shard.Followers {
		a := s.packed(addr)
		if !a.IsZero() || (p.Primary.IsZero() && shard.Leader != "") {
			p.Secondaries, p.HpSecondaries = append(p.Secondaries, a), append(p.HpSecondaries, base.HostPortOf(addr))
		}
	}
	return p
}

// refer adds the meta leader's address to an ERR_FORWARD_TO_OTHERS reply. The protocol encodes it as the
// primary of a single dummy partition.
func (s *front) refer(r *admin.QueryCfgResponse) {
	addr, _ := s.LeaderAddress()
	r.Partitions = []*admin.PartitionConfiguration{{Pid: &base.Gpid{}, Primary: s.packed(addr),
		HpPrimary: base.HostPortOf(addr)}}
}
