package raft

import (
	"context"
	"maps"
	"slices"
	"time"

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

// Membership returns the committed membership. It is a linearizable read and needs the leader and a quorum;
// Members is the local alternative.
func (g *Group) Membership(ctx context.Context) (Membership, error) {
	if _, err := g.Barrier(ctx); err != nil {
		return Membership{}, err
	}
	m := g.group.Members()
	out := Membership{Index: m.Index, Voting: map[uint64]bool{}, NonVoting: map[uint64]bool{}}
	for id := range m.Voting {
		out.Voting[id] = true
	}
	for id := range m.NonVoting {
		out.NonVoting[id] = true
	}
	return out, nil
}

// Members returns the replica ids of the voters, in no order, as far as this server has applied its
// log. It is empty once the replica has stopped.
func (g *Group) Members() []uint64 {
	select {
	case <-g.group.Done():
		return nil
	default:
		return slices.Collect(maps.Keys(g.group.Members().Voting))
	}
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
	return g.change(ctx, raft.Change{Kind: raft.AddNonVoter, ReplicaID: id, Target: raft.AddressTarget(addr), After: index})
}

// Promote gives a member a vote.
func (g *Group) Promote(ctx context.Context, id uint64, addr string, index uint64) error {
	return g.change(ctx, raft.Change{Kind: raft.Promote, ReplicaID: id, Target: raft.AddressTarget(addr), After: index})
}

// Remove takes a member out. Raft never admits its replica id again.
func (g *Group) Remove(ctx context.Context, id, index uint64) error {
	return g.change(ctx, raft.Change{Kind: raft.Remove, ReplicaID: id, After: index})
}

// Transfer asks for a transfer of leadership and does not wait for it. A nil error does not mean
// that it will happen.
func (g *Group) Transfer(to uint64) error {
	return g.group.Transfer(to)
}

// Removed reports whether this server was taken out of the group.
func (g *Group) Removed() bool { return g.removed.Load() }

// change waits for the result of a membership change. After raft.ErrUnknown it may still take effect.
func (g *Group) change(ctx context.Context, c raft.Change) error {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	return g.group.ChangeMembers(ctx, c)
}
