package service

import (
	"cmp"
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// queryConfig answers where the partitions of a table are.
//
// A new meta leader first waits until it has asked the nodes, so that it does not send clients back
// to leaders that have been replaced.
func (s *Service) queryConfig(ctx context.Context, q *admin.QueryCfgRequest) (*admin.QueryCfgResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t := state.TableNamed(q.AppName)
	if c := routable(t); c != code.OK {
		return s.noConfig(c, ""), nil
	}
	s.demand.note(t.ID, time.Now())
	for !s.o.Tracker.Informed(state.Nodes()) {
		if !pause(ctx, s.o.Tracker.Changed()) {
			return nil, ctx.Err()
		}
	}
	return s.config(state, t, q), nil
}

// hearsay returns a function that answers a routing query from this server's own catalog and
// tracker, or nil for any other request. It keeps clients working while the metas have no leader. A
// stale route is harmless, because a replica that does not lead refuses the request. A stale "no
// such table" is not, so the function returns nil in that case.
func (s *Service) hearsay(q frame.Message) func() frame.Message {
	query, ok := q.(*admin.QueryCfgRequest)
	if !ok {
		return nil
	}
	return func() frame.Message {
		state := s.o.Group.State()
		t := state.TableNamed(query.AppName)
		if s.o.Group.Removed() || routable(t) != code.OK {
			return nil
		}
		return s.config(state, t, query)
	}
}

// config builds a routing table with one entry per partition. Entries of the same shard are shallow
// copies and share their address lists.
func (s *Service) config(state *catalog.State, t *catalog.Table, q *admin.QueryCfgRequest) *admin.QueryCfgResponse {
	r := &admin.QueryCfgResponse{
		Err: base.ErrorCodeOf(code.OK), AppID: t.Route().ID, PartitionCount: t.PartitionCount, IsStateful: true,
		Partitions: []*admin.PartitionConfiguration{},
	}
	if q.WantsNumber != nil && *q.WantsNumber {
		r.TableNumber, r.Model = new(t.Number), new(cmp.Or(t.Envs[setting.ModelName], "records"))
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

// routable returns OK if clients may be routed to t, which may be nil, and otherwise the code for
// them.
func routable(t *catalog.Table) code.Code {
	if t == nil {
		return code.ObjectNotFound
	}
	switch t.Status {
	case catalog.StatusAvailable:
		return code.OK
	case catalog.StatusCreating, catalog.StatusRecalling:
		return code.BusyCreating
	}
	return code.ObjectNotFound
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

// shardConfig builds the routing entry that the partitions of a shard share. The primary is the
// leader of the newest known term, or the zero address if there is none. Only serving replicas are
// listed as secondaries.
func (s *Service) shardConfig(state *catalog.State, t *catalog.Table, shard int32) *admin.PartitionConfiguration {
	v := s.o.Tracker.Shard(t, shard)
	p := &admin.PartitionConfiguration{
		Pid: &base.Gpid{AppID: t.ID, PartitionIndex: firstPartition(t, shard)}, Ballot: max(v.Term, t.Shards[shard].Term, 1), MaxReplicaCount: t.ReplicaCount,
		Primary: &base.RPCAddress{}, Secondaries: []*base.RPCAddress{}, LastDrops: []*base.RPCAddress{},
		HpSecondaries: []*base.HostPort{}, HpLastDrops: []*base.HostPort{},
		LastCommittedDecree: v.Applied,
	}
	if n := state.Node(v.Leader.NodeID); v.Leader.ID != 0 && n != nil {
		p.Primary, p.HpPrimary = s.resolver.address(n.RPCAddress), hostPort(n.RPCAddress)
	}
	s.addFollowers(p, state, v)
	return p
}

// firstPartition stands for a shard where tools know partitions only.
func firstPartition(t *catalog.Table, shard int32) int32 {
	return key.PartitionAt(uint16(t.Shards[shard].Slots.From), t.PartitionCount)
}

// addFollowers lists the secondaries. One without an IPv4 address is left out of both lists, so
// that they stay parallel.
func (s *Service) addFollowers(p *admin.PartitionConfiguration, state *catalog.State, v track.View) {
	for _, f := range v.Secondaries() {
		n := state.Node(f.NodeID)
		if n == nil {
			continue
		}
		if a := s.resolver.address(n.RPCAddress); !a.IsZero() {
			p.Secondaries = append(p.Secondaries, a)
			p.HpSecondaries = append(p.HpSecondaries, hostPort(n.RPCAddress))
		}
	}
}

// noConfig builds the error reply to a routing query. For ERR_FORWARD_TO_OTHERS, the protocol
// carries the meta leader's address as the primary of a single dummy partition.
func (s *Service) noConfig(c code.Code, _ string) *admin.QueryCfgResponse {
	r := &admin.QueryCfgResponse{Err: base.ErrorCodeOf(c), Partitions: []*admin.PartitionConfiguration{}}
	if c == code.ForwardToOthers {
		addr, _ := s.leaderAddress()
		p := &admin.PartitionConfiguration{
			Pid: &base.Gpid{}, Primary: s.resolver.address(addr), HpPrimary: hostPort(addr),
			Secondaries: []*base.RPCAddress{}, LastDrops: []*base.RPCAddress{},
		}
		r.Partitions = append(r.Partitions, p)
	}
	return r
}
