package api

import (
	"context"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// Shard describes where a shard is served, according to the reports that this server has received.
type Shard struct {
	// Leader is the address of the leader in the highest known term, even if its node is dead. It is empty if
	// no leader is known.
	Leader        string
	LeaderReplica catalog.Replica
	Followers     []string // addresses of the followers that have caught up
	Working       int      // number of running replicas, including the leader
	Term, Applied int64
	SizeBytes     int64
}

// Shard describes the shard of t with the given index.
func (s *Service) Shard(state *catalog.State, t *catalog.Table, index int32) Shard {
	v := s.Tracker.Shard(t, index)
	out := Shard{LeaderReplica: v.Leader, Working: runningReplicas(v), Term: max(v.Term, t.Shards[index].Term, 1),
		Applied: v.Applied, SizeBytes: v.SizeBytes}
	if n := state.Node(v.Leader.NodeID); v.Leader.ID != 0 && n != nil {
		out.Leader = n.RPCAddress
	}
	for _, f := range v.Secondaries() {
		out.Followers = append(out.Followers, state.AddressOf(f.NodeID))
	}
	return out
}

// runningReplicas returns the number of running replicas: the caught-up followers, plus the leader if it is up.
func runningReplicas(v track.View) int {
	n := len(v.Secondaries())
	if v.LeaderUp {
		n++
	}
	return n
}

// PartitionsIn returns the number of partitions of t within the given slot range.
func PartitionsIn(t *catalog.Table, slots key.Slots) uint32 {
	return (slots.To - slots.From) / (key.SlotCount / uint32(t.PartitionCount))
}

// ShardCondition returns the current phase of a shard, and what blocks its progress, if anything.
func (s *Service) ShardCondition(t *catalog.Table, shard int32) ops.ShardCondition {
	switch p, view := &t.Shards[shard], s.Tracker.Shard(t, shard); {
	case t.Unborn(shard):
		return ops.ShardCondition{Phase: ops.ShardStarting}
	case p.Cut():
		return ops.ShardCondition{Phase: ops.ShardSplitting, Obstacle: reconcile.Unserved(p, view)}
	case p.SplitAt != 0:
		return ops.ShardCondition{Phase: ops.ShardAwaitsSplit, Obstacle: reconcile.SplitTrouble(t, shard, s.Tracker), NoLeader: !view.LeaderUp}
	case !view.LeaderUp:
		return ops.ShardCondition{Phase: ops.ShardLeaderless, NoLeader: true}
	}
	return ops.ShardCondition{Phase: ops.ShardServing}
}

// FindShard looks up a shard by a name of the form TABLE.SHARD. TABLE is interpreted as in FindTable and may
// itself contain dots.
func FindShard(state *catalog.State, name string) (*catalog.Table, int32, error) {
	if at := strings.LastIndexByte(name, '.'); at > 0 {
		t := tableByText(state, name[:at])
		i, err := strconv.ParseInt(name[at+1:], 10, 32)
		if t != nil && err == nil && state.Shard(t.ID, int32(i)) != nil {
			return t, int32(i), nil
		}
	}
	return nil, 0, fault.Errorf(fault.NotFound, "%q is not a shard: specify TABLE.SHARD as shown by shard.list", name)
}

// SplitShard records a request to split a shard at the given slot, and returns the slot at which the shard will
// be split. Passing slot 0 selects the middle of the shard's range. The reconciler performs the split later.
func (s *Service) SplitShard(ctx context.Context, t *catalog.Table, index int32, at uint16) (uint16, error) {
	r, err := s.commitTableCommand(ctx, &catalog.SplitShard{TableID: t.ID, Shard: index, At: int32(at)})
	return uint16(r.Value), err
}

// CancelSplit withdraws the request to split a shard, unless the split has already been committed.
func (s *Service) CancelSplit(ctx context.Context, t *catalog.Table, index int32) error {
	return s.apply(ctx, &catalog.CancelSplit{TableID: t.ID, Shard: index})
}

// Health counts the shards that have all their replicas (Full), a leader but too few replicas (Partial), or
// no leader (Dead). Independently of these, Differing counts the shards whose replicas hold different data.
type Health struct{ Full, Partial, Dead, Differing int }

// Health classifies the shards of t or, if byPartition is set, its partitions.
func (s *Service) Health(t *catalog.Table, byPartition bool) (h Health) {
	for i := range t.Shards {
		v, weight := s.Tracker.Shard(t, int32(i)), 1
		if byPartition {
			weight = int(PartitionsIn(t, t.Shards[i].Slots))
		}
		if ids, _ := v.Differing(); len(ids) > 0 {
			h.Differing += weight
		}
		switch {
		case !v.LeaderUp:
			h.Dead += weight
		case runningReplicas(v) < int(t.ReplicaCount):
			h.Partial += weight
		default:
			h.Full += weight
		}
	}
	return h
}

// Troubles lists the unhealthy shards. A new leader returns ErrYoung, because it would list every
// shard whose nodes have not reported to it yet.
func (s *Service) Troubles(state *catalog.State) ([]reconcile.Trouble, error) {
	if s.Tracker.Young() {
		return nil, ErrYoung
	}
	return reconcile.Troubles(state, s.Tracker, s.Knobs.With(state), s.Now().Unix()), nil
}

// AbsentReplica is a replica on a node that is not alive.
type AbsentReplica struct {
	Node          *catalog.Node
	Reported      bool // whether it has reported to this leader; if not, Term and Applied are -1
	Term, Applied int64
}

// AbsentReplicas lists the replicas of a shard whose nodes are not alive.
func (s *Service) AbsentReplicas(state *catalog.State, t *catalog.Table, index int32) (all []AbsentReplica) {
	for _, r := range t.Shards[index].Replicas {
		if n := state.Node(r.NodeID); n != nil && !s.Tracker.Alive(n.ID) {
			absent := AbsentReplica{Node: n, Term: -1, Applied: -1}
			if report := s.Tracker.Report(n.ID, t.ID, index, r.ID); report != nil {
				absent = AbsentReplica{n, true, report.Term + t.Shards[index].TermBase, report.AppliedIndex}
			}
			all = append(all, absent)
		}
	}
	return all
}
