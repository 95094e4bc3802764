package service

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// propose carries out an operator's proposal: a list of steps in the words of Pegasus, which together mean one of
//
//	a leader goes elsewhere      downgrade A to secondary, upgrade B to primary (either alone will do)
//	a replica goes elsewhere     add B, downgrade A to inactive
//	a leader and its replica go  add B, downgrade A to secondary, upgrade B to primary
//	a replica comes, or goes     add B; or downgrade A to inactive, or remove A
//
// What concerns replicas is entered into the catalog and then done step by step, as a repair would be; the answer does not
// wait for it.
func (s *Service) propose(ctx context.Context, q *admin.ConfigurationBalancerRequest) (*admin.ConfigurationBalancerResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	if q.Gpid == nil || len(q.ActionList) == 0 {
		return proposeReply(code.InvalidParameters, ""), nil
	}
	t := tableKnownAs(state, q.Gpid.AppID)
	if t == nil || t.Status != catalog.StatusAvailable || q.Gpid.PartitionIndex < 0 || q.Gpid.PartitionIndex >= t.PartitionCount {
		return proposeReply(code.InvalidParameters, ""), nil
	}
	p := &proposal{s: s, state: state, table: t, index: t.ByPartition()[q.Gpid.PartitionIndex], force: q.Force}
	p.shard = &t.Shards[p.index]
	p.view = s.o.Tracker.Shard(t, p.index)
	if c := p.read(q.ActionList); c != code.OK {
		return proposeReply(c, ""), nil
	}
	s.o.Tracker.NoteManualMove() // first, so that the balancer cannot see the move without the note
	c, err := p.carryOut(ctx)
	return proposeReply(c, ""), err
}

// tableKnownAs finds a table by any id that routing replies have carried for it; see catalog.Route.
func tableKnownAs(state *catalog.State, id int32) *catalog.Table {
	for _, t := range state.Tables() {
		if t.KnownAs(id) {
			return t
		}
	}
	return nil
}

func proposeReply(c code.Code, _ string) *admin.ConfigurationBalancerResponse {
	return &admin.ConfigurationBalancerResponse{Err: base.ErrorCodeOf(c)}
}

// proposal is the net effect of a list of Pegasus balancer actions. The request names a partition,
// but the effect is on the whole shard that stores it.
type proposal struct {
	s     *Service
	state *catalog.State
	table *catalog.Table
	index int32
	force bool
	shard *catalog.Shard
	view  track.View

	to     *catalog.Node    // gets a new replica
	from   *catalog.Replica // goes, once the new one votes if there is one
	lead   *catalog.Replica // is to lead
	resign bool             // the leader is to hand over, to whomever
}

// read folds the actions into p.to, p.from, p.lead and p.resign, without changing anything in the
// cluster.
func (p *proposal) read(actions []*admin.ConfigurationProposalAction) code.Code {
	if !p.force && p.shard.Changing() {
		return code.InvalidParameters
	}
	for _, a := range actions {
		if !p.force && noTarget(a) && p.view.Leader.ID == 0 {
			return code.InvalidParameters
		}
		to, from := p.to, p.from
		if c := p.step(a); c != code.OK {
			return c
		}
		if to != nil && to != p.to || from != nil && from.ID != p.from.ID {
			return code.InvalidParameters // one replica comes and one goes at most
		}
	}
	return code.OK
}

// step folds one action into the proposal. It is checked against the shard as it is now, not as the
// earlier actions would leave it, except for making a node primary that has just been added.
func (p *proposal) step(a *admin.ConfigurationProposalAction) code.Code {
	node := p.s.nodeAt(p.state, nodeText(a))
	if node == nil {
		return code.InvalidParameters
	}
	r, member := p.shard.On(node.ID)
	switch a.Type {
	case admin.ConfigType_CT_ADD_SECONDARY, admin.ConfigType_CT_ADD_SECONDARY_FOR_LB:
		p.to = node
		member = !member // it must not be one yet
	case admin.ConfigType_CT_DOWNGRADE_TO_INACTIVE, admin.ConfigType_CT_REMOVE:
		p.from = &r
	case admin.ConfigType_CT_DOWNGRADE_TO_SECONDARY:
		p.resign = true
		if len(p.shard.Replicas) < 2 || r.ID != p.view.Leader.ID {
			return code.InvalidParameters
		}
	case admin.ConfigType_CT_UPGRADE_TO_PRIMARY, admin.ConfigType_CT_ASSIGN_PRIMARY:
		if p.to == node { // the new replica leads when it can: it takes the place of the leader
			p.from, member = &p.view.Leader, true
			break
		}
		p.lead = &r
		member = member && r.Settled()
	default:
		return code.InvalidParameters
	}
	if !member {
		return code.InvalidParameters
	}
	return code.OK
}

// carryOut executes the proposal. A membership change takes precedence: if there is one, lead and
// resign are ignored.
func (p *proposal) carryOut(ctx context.Context) (code.Code, error) {
	switch {
	case p.to != nil || p.from != nil:
		return p.changeMembers(ctx)
	case p.lead != nil:
		return p.transfer(ctx, *p.lead), nil
	case p.resign:
		return p.transfer(ctx, p.successor()), nil
	}
	return code.InvalidParameters, nil
}

// changeMembers records the first step of a membership change. A move adds the new replica first,
// and the reconciler retires the old one later. A plain removal is refused if it would leave no
// working majority, even with force.
func (p *proposal) changeMembers(ctx context.Context) (code.Code, error) {
	if p.state.Settings.Level <= catalog.LevelFreezed {
		return code.StateFreezed, nil
	}
	var c catalog.Command
	switch {
	case p.to == nil:
		c = &catalog.RetireReplica{TableID: p.table.ID, Shard: p.index, ReplicaID: p.from.ID}
		if !p.safe(p.from.ID) {
			return code.NotEnoughMember, nil
		}
	case p.from == nil:
		c = &catalog.AddReplica{TableID: p.table.ID, Shard: p.index, NodeID: p.to.ID, Why: catalog.ForOperator}
	default:
		c = &catalog.AddReplica{TableID: p.table.ID, Shard: p.index, NodeID: p.to.ID, Replaces: p.from.ID, Why: catalog.ForOperator}
	}
	r, err := p.s.o.Group.Propose(ctx, c)
	return r.Code, err
}

// safe reports whether a majority of the remaining voters would be working if the replica were
// removed.
func (p *proposal) safe(replicaID int64) bool {
	others, working := 0, 0
	for _, r := range p.view.Replicas {
		if r.ID == replicaID || !r.Voting {
			continue
		}
		others++
		if r.Follows {
			working++
		}
	}
	return 2*working > others
}

// successor returns the first settled replica that follows the leader, or the zero Replica, which
// transfer refuses.
func (p *proposal) successor() catalog.Replica {
	for _, r := range p.view.Replicas {
		if r.Settled() && r.Follows && r.ID != p.view.Leader.ID {
			return r.Replica
		}
	}
	return catalog.Replica{}
}

// transfer asks the node of the shard's leader to hand over, and returns its answer. The catalog is
// not involved, so this works at any meta level, and at level lively the balancer may undo it after its pause.
func (p *proposal) transfer(ctx context.Context, to catalog.Replica) code.Code {
	from := p.state.Node(p.view.Leader.NodeID)
	switch {
	case p.view.Leader.ID == 0 || from == nil || to.ID == 0:
		return code.InvalidParameters
	case to.ID == p.view.Leader.ID:
		return code.OK
	}
	q := &arion.ChangeMemberRequest{TableID: p.table.ID, Shard: p.index, Group: p.shard.Group, Op: arion.MemberOp_TRANSFER_LEADER, ReplicaID: to.ID, NodeID: to.NodeID}
	answer := arion.NewChangeMemberResponse()
	if err := p.s.o.Caller.Call(ctx, from.RPCAddress, frame.RPCArionChangeMember, q, answer); err != nil {
		return code.TryAgain
	}
	return answer.Err.Code()
}

// noTarget reports whether an action leaves open which node is to execute it. In Pegasus that means
// the primary, so the shard must have one. A target that is given is not used.
func noTarget(a *admin.ConfigurationProposalAction) bool {
	return a.Target.IsZero() && (a.HpTarget == nil || a.HpTarget.Host == "")
}

// nodeText prefers the address field, which all clients fill; native peers may fill only the other.
func nodeText(a *admin.ConfigurationProposalAction) string {
	if !a.Node.IsZero() {
		return a.Node.String()
	}
	return a.HpNode.String()
}

// nodeAt finds the node that has the address now.
func (s *Service) nodeAt(state *catalog.State, addr string) *catalog.Node {
	for _, n := range state.Nodes() {
		if n.State != catalog.NodeReplaced && s.sameAddress(n.RPCAddress, addr) {
			return n
		}
	}
	return nil
}

// sameAddress compares two addresses after resolving names. Nodes may advertise a name, while tools
// send the IPv4 address that they were given.
func (s *Service) sameAddress(a, b string) bool {
	packed := s.resolver.address(a)
	return a == b || !packed.IsZero() && packed.Equals(s.resolver.address(b))
}
