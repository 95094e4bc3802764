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

// Move is an operator's change to one shard. A change of members takes precedence: if To or From is
// set, Lead and Resign are ignored.
type Move struct {
	To     *catalog.Node    // gets a new replica
	From   *catalog.Replica // goes, once the new one votes if there is one
	Lead   *catalog.Replica // is to lead
	Resign bool             // the leader is to hand over, to any follower
}

// MoveShard carries m out. What concerns replicas is entered into the catalog and then done step by
// step, as a repair would be; MoveShard does not wait for it.
func (s *Service) MoveShard(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, m Move) error {
	s.Tracker.NoteManualMove() // first, so that the balancer cannot see the move without the note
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
		return fault.Errorf(fault.Frozen, "the meta level is %s", state.Settings.Level)
	case m.To != nil:
		replaces := cmp.Or(m.From, &catalog.Replica{}).ID
		return s.apply(ctx, &catalog.AddReplica{TableID: t.ID, Shard: index, NodeID: m.To.ID, Replaces: replaces, Why: catalog.ForOperator})
	case !v.Group().CanRemove(m.From.ID):
		return fault.Errorf(fault.NoMajority, "most of the other replicas are not running")
	}
	return s.apply(ctx, &catalog.RetireReplica{TableID: t.ID, Shard: index, ReplicaID: m.From.ID})
}

// successor returns the first settled replica that has caught up, or the zero Replica.
func successor(v track.View) catalog.Replica {
	for _, r := range v.Replicas {
		if r.Settled() && r.CaughtUp && r.ID != v.Leader.ID {
			return r.Replica
		}
	}
	return catalog.Replica{}
}

// transfer asks the node of the shard's leader to hand over. The catalog is not involved, so this
// works at any meta level, and at level lively the balancer may undo it after its pause.
func (s *Service) transfer(ctx context.Context, state *catalog.State, t *catalog.Table, index int32, to catalog.Replica) error {
	leader := s.Tracker.Shard(t, index).Leader
	from := state.Node(leader.NodeID)
	switch {
	case leader.ID == 0 || from == nil || to.ID == 0:
		return invalid("the shard has no leader, or no follower that could take over")
	case to.ID == leader.ID:
		return nil
	}
	return fault.Wrap(fault.TryAgain, peer.ChangeMember(ctx, s.Caller, from.RPCAddress, &arion.ChangeMemberRequest{
		TableID: t.ID, Shard: index, Group: t.Shards[index].Group, Op: arion.MemberOp_TRANSFER_LEADER, ReplicaID: to.ID, NodeID: to.NodeID,
	}))
}
