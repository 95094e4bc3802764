package api

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/track"
)

// Move describes a manual change to one shard. A membership change takes precedence: if To or From is set,
// Lead and Resign are ignored.
type Move struct {
	To     *catalog.Node    // the node that gets a new replica
	From   *catalog.Replica // the replica to remove; if To is set, only after the new replica is a voter
	Lead   *catalog.Replica // the replica that should become the leader
	Resign bool             // transfer leadership to any follower
}

// MoveShard executes m. A membership change is recorded in the catalog and then carried out step by step,
// like a repair; MoveShard does not wait for it to finish.
func (s *Service) MoveShard(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, m Move) error {
	if !isDryRun(ctx) {
		s.Tracker.NoteManualMove() // do this first, so that the balancer sees the move as manual from the start
	}
	switch v := s.Tracker.Shard(t, index); {
	case m.To != nil || m.From != nil:
		return s.changeMembers(ctx, state, t, index, m)
	case m.Lead != nil:
		return s.transfer(ctx, state, t, index, *m.Lead)
	case m.Resign:
		return s.transfer(ctx, state, t, index, successor(v))
	}
	return invalid("the move specifies no change")
}

// changeMembers records the first step of a membership change. A move adds the new replica first,
// and the reconciler retires the old one later.
func (s *Service) changeMembers(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, m Move) error {
	switch v := s.Tracker.Shard(t, index); {
	case state.Settings.Level <= catalog.LevelFreezed:
		return fault.Errorf(fault.Frozen, "replicas cannot be added, removed or moved while the meta level is %s",
			state.Settings.Level)
	case m.To != nil:
		replaces := cmp.Or(m.From, &catalog.Replica{}).ID
		return s.apply(ctx, &catalog.AddReplica{TableID: t.ID, Shard: index, NodeID: m.To.ID, Replaces: replaces, Why: catalog.ForOperator})
	case !v.Group().CanRemove(m.From.ID):
		return fault.Errorf(fault.NoMajority, "most of the other replicas are not running")
	}
	return s.apply(ctx, &catalog.RetireReplica{TableID: t.ID, Shard: index, ReplicaID: m.From.ID})
}

// successor chooses a follower to take over as the shard's leader. It returns the first voting follower that
// has caught up and is not leaving the shard, or the zero Replica if there is none.
func successor(v track.View) catalog.Replica {
	for _, r := range v.Replicas {
		if r.Settled() && r.CaughtUp && r.ID != v.Leader.ID {
			return r.Replica
		}
	}
	return catalog.Replica{}
}

// transfer asks the node that leads the shard to transfer leadership to the given replica. The catalog is not
// changed, so this works at any meta level. If the meta level is "lively", the balancer may later move the
// leadership back, once its pause after a manual move has ended.
func (s *Service) transfer(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, to catalog.Replica) error {
	leader := s.Tracker.Shard(t, index).Leader
	from := state.Node(leader.NodeID)
	switch {
	case leader.ID == 0 || from == nil || to.ID == 0:
		return invalid("the shard has no leader, or no follower that could take over")
	case to.ID == leader.ID, isDryRun(ctx):
		return nil
	}
	return fault.Wrap(fault.TryAgain, peer.ChangeMember(ctx, s.Caller, from.RPCAddress, &arion.ChangeMemberRequest{
		TableID: t.ID, Shard: index, Group: t.Shards[index].Group, Op: arion.MemberOp_TRANSFER_LEADER, ReplicaID: to.ID, NodeID: to.NodeID,
	}))
}
