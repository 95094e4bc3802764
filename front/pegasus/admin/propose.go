package admin

import (
	"context"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// propose executes an operator's balancer proposal. A proposal is a list of Pegasus actions that together
// must express one of these changes:
//
//	transfer leadership            downgrade A to secondary, upgrade B to primary (either is enough)
//	move a replica                 add B, downgrade A to inactive
//	move the leader's replica      add B, downgrade A to secondary, upgrade B to primary
//	add or remove a replica        add B; or downgrade A to inactive, or remove A
//
// The request names a partition, but the change affects the whole shard that stores it.
func (s *front) propose(ctx context.Context, state *catalog.State, q *admin.ConfigurationBalancerRequest, _ *admin.ConfigurationBalancerResponse) error {
	if q.Gpid == nil || len(q.ActionList) == 0 {
		return errProposal
	}
	t := api.TableKnownAs(state, q.Gpid.AppID)
	if t == nil || t.Status != catalog.StatusAvailable || q.Gpid.PartitionIndex < 0 || q.Gpid.PartitionIndex >= t.PartitionCount {
		return errProposal
	}
	index := t.ByPartition()[q.Gpid.PartitionIndex]
	p := &proposal{shard: &t.Shards[index], leader: s.Shard(state, t, index).LeaderReplica}
	if !q.Force && p.shard.Changing() {
		return errProposal
	}
	for _, a := range q.ActionList {
		before, node := p.Move, s.nodeAt(state, nodeText(a))
		if !q.Force && noTarget(a) && p.leader.ID == 0 || node == nil || !p.step(a.Type, node) {
			return errProposal
		}
		if before.To != nil && before.To != p.To || before.From != nil && before.From.ID != p.From.ID {
			return errProposal // at most one replica can be added and one removed
		}
	}
	return s.MoveShard(ctx, state, t, index, p.Move)
}

// errProposal is the error for an invalid balancer proposal. It has no message, because the reply has no field
// for a message.
var errProposal = &fault.Error{Code: fault.Invalid}

// proposal is the net effect of a list of Pegasus balancer actions on a shard.
type proposal struct {
	api.Move
	shard  *catalog.Shard
	leader catalog.Replica
}

// step adds one action to the proposal, and reports whether the action is valid. The action is validated
// against the shard's current state, ignoring the earlier actions. The one exception is promoting a node that
// an earlier action added.
func (p *proposal) step(action admin.ConfigType, node *catalog.Node) bool {
	r, member := p.shard.On(node.ID)
	switch action {
	case admin.ConfigType_CT_ADD_SECONDARY, admin.ConfigType_CT_ADD_SECONDARY_FOR_LB:
		p.To = node
		return !member
	case admin.ConfigType_CT_DOWNGRADE_TO_INACTIVE, admin.ConfigType_CT_REMOVE:
		p.From = &r
		return member
	case admin.ConfigType_CT_DOWNGRADE_TO_SECONDARY:
		p.Resign = true
		return member && len(p.shard.Replicas) > 1 && r.ID == p.leader.ID
	case admin.ConfigType_CT_UPGRADE_TO_PRIMARY, admin.ConfigType_CT_ASSIGN_PRIMARY:
		if p.To == node { // the new replica replaces the current leader, and leads once it is able to
			p.From = &p.leader
			return true
		}
		p.Lead = &r
		return member && r.Settled()
	}
	return false
}

// noTarget reports whether an action does not specify the node that should execute it. In Pegasus that means
// the primary, so the shard must have a leader. If a target is specified, it is ignored.
func noTarget(a *admin.ConfigurationProposalAction) bool {
	return a.Target.IsZero() && (a.HpTarget == nil || a.HpTarget.Host == "")
}

// nodeText returns the address of the node in action a. It prefers the Node field, which all Pegasus clients
// set, and falls back to HpNode, which may be the only field that Arion's own tools set.
func nodeText(a *admin.ConfigurationProposalAction) string {
	if !a.Node.IsZero() {
		return a.Node.String()
	}
	return a.HpNode.String()
}

// nodeAt returns the node that currently has the address addr, or nil.
func (s *front) nodeAt(state *catalog.State, addr string) *catalog.Node {
	n, err := s.NodeKnownAs(state, addr)
	if err != nil || n.State == catalog.NodeReplaced {
		return nil
	}
	return n
}
