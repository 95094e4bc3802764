package raft

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/statemachine"

	"github.com/arionkv/arion/internal/raft"
)

// memberTimeout bounds one change of the metas' group.
const memberTimeout = 3 * time.Second

// Membership of the metas' group as raft has committed it.
type Membership struct {
	Index     uint64 // of the change that made it
	Voting    map[uint64]bool
	NonVoting map[uint64]bool
}

// Membership returns the committed membership. It is a linearizable read and needs a quorum;
// Members is the local alternative.
func (g *Group) Membership(ctx context.Context) (Membership, error) {
	m, err := g.host.NodeHost().SyncGetShardMembership(ctx, ShardID)
	if err != nil {
		return Membership{}, err
	}
	out := Membership{Index: m.ConfigChangeID, Voting: map[uint64]bool{}, NonVoting: map[uint64]bool{}}
	for id := range m.Nodes {
		out.Voting[id] = true
	}
	for id := range m.NonVotings {
		out.NonVoting[id] = true
	}
	return out, nil
}

// Members returns the replica ids of the voters, in no order, as far as this server has applied its
// log. It is empty once the replica has stopped.
func (g *Group) Members() []uint64 {
	var out []uint64
	info := g.host.NodeHost().GetNodeHostInfo(dragonboat.NodeHostInfoOption{SkipLogInfo: true})
	if info == nil {
		return nil // closed
	}
	for _, shard := range info.ShardInfoList {
		if shard.ShardID == ShardID && shard.StateMachineType == statemachine.RegularStateMachine {
			out = slices.AppendSeq(out, maps.Keys(shard.Replicas))
		}
	}
	return out
}

// Know tells the transport where a member listens. It does not change the membership.
func (g *Group) Know(replicaID uint64, addr string) error {
	_, err := g.host.Targets(map[uint64]string{replicaID: addr})
	return err
}

// AddNonVoting adds a member that receives the log but does not count towards the quorum. Here, as
// in Promote and Remove, index is the Membership.Index on which the decision was based, and the
// change is rejected if that is no longer current.
func (g *Group) AddNonVoting(ctx context.Context, id uint64, addr string, index uint64) error {
	rs, err := g.host.NodeHost().RequestAddNonVoting(ShardID, id, string(raft.AddressTarget(addr)), index, memberTimeout)
	return awaitChange(ctx, rs, err)
}

// Promote gives a member a vote.
func (g *Group) Promote(ctx context.Context, id uint64, addr string, index uint64) error {
	rs, err := g.host.NodeHost().RequestAddReplica(ShardID, id, string(raft.AddressTarget(addr)), index, memberTimeout)
	return awaitChange(ctx, rs, err)
}

// Remove takes a member out. Raft never admits its replica id again.
func (g *Group) Remove(ctx context.Context, id, index uint64) error {
	rs, err := g.host.NodeHost().RequestDeleteReplica(ShardID, id, index, memberTimeout)
	return awaitChange(ctx, rs, err)
}

// Transfer asks for a transfer of leadership and does not wait for it. A nil error does not mean
// that it will happen.
func (g *Group) Transfer(to uint64) error {
	return g.host.NodeHost().RequestLeaderTransfer(ShardID, to)
}

// Removed reports whether this server was taken out of the group.
func (g *Group) Removed() bool { return g.removed.Load() }

// awaitChange takes what the library returned for a membership change and waits for the result.
// dragonboat.ErrRejected means that it was not applied. If ctx ends first, it may still take effect.
func awaitChange(ctx context.Context, rs *dragonboat.RequestState, err error) error {
	if err != nil {
		return err
	}
	defer rs.Release()
	select {
	case r := <-rs.ResultC():
		if r.Rejected() {
			return dragonboat.ErrRejected
		}
		return outcome(r)
	case <-ctx.Done():
		return ctx.Err()
	}
}
