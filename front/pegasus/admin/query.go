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

// queryConfig answers where the partitions of a table are.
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

// localRoutes answers a routing query from this server's own catalog and tracker, which keeps clients
// working while the metas have no leader. A stale route is harmless, because a replica that does not
// lead refuses the request. A stale "no such table" is not, so it returns nil in that case.
func (s *front) localRoutes(q *admin.QueryCfgRequest) *admin.QueryCfgResponse {
	state := s.Group.State()
	t, err := api.Routable(state, q.AppName)
	if err != nil || s.Group.Removed() {
		return nil
	}
	return s.config(state, t, q)
}

// config builds a routing table with one entry per partition. Entries of the same shard are shallow
// copies and share their address lists. A client that wants shards gets only one entry for each, which
// for most tables is a small part of the work for both sides.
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

// wanted gives the valid ones of the asked indices, each once; all of them when none is valid.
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

// shardConfig builds the routing entry that the partitions of a shard share, under the first of them.
// The primary is the zero address if there is no leader. A secondary without an IPv4 address is left
// out of both lists, so that they stay parallel, unless the leader has none either: on an IPv6 network
// clients go by the names alone.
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

// refer completes ERR_FORWARD_TO_OTHERS. The protocol carries the meta leader's address as the primary
// of a single dummy partition.
func (s *front) refer(r *admin.QueryCfgResponse) {
	addr, _ := s.LeaderAddress()
	r.Partitions = []*admin.PartitionConfiguration{{Pid: &base.Gpid{}, Primary: s.packed(addr),
		HpPrimary: base.HostPortOf(addr)}}
}
