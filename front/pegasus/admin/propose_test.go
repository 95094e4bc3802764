package admin

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

// Lists of steps, as the tools of Pegasus send them, come down to one change; a list that does not fit the shard changes nothing.
func TestPropose(t *testing.T) {
	const (
		add      = admin.ConfigType_CT_ADD_SECONDARY
		inactive = admin.ConfigType_CT_DOWNGRADE_TO_INACTIVE
		follow   = admin.ConfigType_CT_DOWNGRADE_TO_SECONDARY
		lead     = admin.ConfigType_CT_UPGRADE_TO_PRIMARY
	)
	type step struct {
		kind admin.ConfigType
		node int64
	}
	// The table is on nodes 1, 2 and 3 as replicas 1, 2 and 3, the first leads. Nodes 4 and 5 are free.
	for _, tc := range []struct {
		name    string
		steps   []step
		dead    []int64
		want    code.Code
		command catalog.Command
		leader  int64 // replica to which the leader is asked to hand over
	}{
		{name: "no steps", want: code.InvalidParameters},
		{name: "the leader goes elsewhere", steps: []step{{follow, 1}, {lead, 2}}, leader: 2},
		{name: "one is to lead", steps: []step{{lead, 3}}, leader: 3},
		{name: "it leads already", steps: []step{{lead, 1}}},
		{name: "the leader is to resign", steps: []step{{follow, 1}}, leader: 2},
		{name: "one that does not lead is to resign", steps: []step{{follow, 2}}, want: code.InvalidParameters},
		{name: "one without a replica is to lead", steps: []step{{lead, 4}}, want: code.InvalidParameters},
		{name: "a replica comes", steps: []step{{add, 4}}, command: &catalog.AddReplica{TableID: 1, NodeID: 4, Why: catalog.ForOperator}},
		{name: "where there is one", steps: []step{{add, 2}}, want: code.InvalidParameters},
		{name: "a replica goes elsewhere", steps: []step{{add, 4}, {inactive, 2}}, command: &catalog.AddReplica{TableID: 1, NodeID: 4, Replaces: 2, Why: catalog.ForOperator}},
		{name: "the leader and its replica go", steps: []step{{add, 4}, {follow, 1}, {lead, 4}}, command: &catalog.AddReplica{TableID: 1, NodeID: 4, Replaces: 1, Why: catalog.ForOperator}},
		{name: "a replica goes", steps: []step{{inactive, 3}}, command: &catalog.RetireReplica{TableID: 1, ReplicaID: 3}},
		{name: "one that is needed", steps: []step{{inactive, 3}}, dead: []int64{2}, want: code.NotEnoughMember},
		{name: "the dead one", steps: []step{{inactive, 2}}, dead: []int64{2}, command: &catalog.RetireReplica{TableID: 1, ReplicaID: 2}},
		{name: "two come", steps: []step{{add, 4}, {add, 5}}, want: code.InvalidParameters},
		{name: "two go", steps: []step{{inactive, 2}, {inactive, 3}}, want: code.InvalidParameters},
		{name: "one goes in two steps", steps: []step{{inactive, 3}, {admin.ConfigType_CT_REMOVE, 3}}, command: &catalog.RetireReplica{TableID: 1, ReplicaID: 3}},
		{name: "an unknown server", steps: []step{{add, 9}}, want: code.InvalidParameters},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLeader(t, 5)
			table := l.Create("a", 1, 2, 3)
			l.Time = l.Time.Add(time.Minute)
			l.Report(tc.dead...)
			var to int64
			l.Answer = func(addr, name string, arg, result frame.Message) error {
				require.Equal(t, metatest.Address(1)+" "+frame.RPCArionChangeMember, addr+" "+name)
				to = arg.(*arion.ChangeMemberRequest).ReplicaID
				result.(*arion.ChangeMemberResponse).Err = base.ErrorCodeOf(code.OK)
				return nil
			}
			q := &admin.ConfigurationBalancerRequest{Gpid: &base.Gpid{AppID: table.ID, PartitionIndex: 3}}
			for _, s := range tc.steps {
				q.ActionList = append(q.ActionList, &admin.ConfigurationProposalAction{Target: at(1), Node: at(s.node), Type: s.kind})
			}
			r, err := handle(context.Background(), l, l.propose, q)
			require.NoError(t, err)
			require.Equal(t, tc.want, r.Err.Code())
			require.Equal(t, tc.leader, to)
			if tc.command == nil {
				require.Empty(t, l.Proposed)
			} else {
				require.Equal(t, []catalog.Command{tc.command}, l.Proposed)
			}
		})
	}
}

func TestProposalsThatTheStateOfTheShardForbids(t *testing.T) {
	const add, lead = admin.ConfigType_CT_ADD_SECONDARY, admin.ConfigType_CT_UPGRADE_TO_PRIMARY
	adding := &catalog.AddReplica{TableID: 1, NodeID: 3}
	for name, tc := range map[string]struct {
		before catalog.Command
		kind   admin.ConfigType
		node   int64
		force  bool
		want   code.Code
	}{
		"a change is pending":          {adding, lead, 2, false, code.InvalidParameters},
		"force makes no second change": {adding, add, 4, true, code.InvalidState},
		"nor a leader without a vote":  {adding, lead, 3, true, code.InvalidParameters},
		"the leader does not answer":   {adding, lead, 2, true, code.TryAgain},
		"frozen":                       {&catalog.SetLevel{Level: catalog.LevelFreezed}, add, 4, true, code.StateFreezed},
		"dropped":                      {&catalog.DropTable{Name: "a"}, add, 4, true, code.InvalidParameters},
		"onto a draining node":         {&catalog.SetNodeState{NodeID: 4, State: catalog.NodeDraining}, add, 4, true, code.InvalidState},
	} {
		l := newLeader(t, 4)
		l.Create("a", 1, 2)
		l.Must(tc.before)
		before := l.Catalog.Edited
		require.Equal(t, tc.want, codeOf(handle(l.Context(), l, l.propose, &admin.ConfigurationBalancerRequest{
			Gpid: &base.Gpid{AppID: 1}, Force: tc.force,
			ActionList: []*admin.ConfigurationProposalAction{
				{HpNode: base.HostPortOf(metatest.Address(tc.node)), Type: tc.kind},
			},
		})), name)
		require.Equal(t, before, l.Catalog.Edited, name)
	}
}

// proposeStep sends a proposal of one step, without a target, for a partition of table 1.
func (l *leader) proposeStep(partition int32, kind admin.ConfigType, nodeID int64) code.Code {
	return codeOf(handle(l.Context(), l, l.propose, &admin.ConfigurationBalancerRequest{
		Gpid:       &base.Gpid{AppID: 1, PartitionIndex: partition},
		ActionList: []*admin.ConfigurationProposalAction{{Node: at(nodeID), Type: kind}},
	}))
}

// Tools name a partition and an IP address; the catalog knows shards, and may know nodes by name.
func TestProposalIsTranslatedToAShardAndANode(t *testing.T) {
	const add = admin.ConfigType_CT_ADD_SECONDARY_FOR_LB
	l := newLeader(t, 2)
	l.withNames(1, 2)
	l.CreateShards([]int64{1}, []int64{1})
	require.Equal(t, code.InvalidParameters, l.proposeStep(3, add, 2), "a step without a target needs a leader")

	l.Report()
	require.Equal(t, code.InvalidParameters, l.proposeStep(4, add, 2))
	require.Equal(t, code.OK, l.proposeStep(3, add, 2))
	require.Equal(t, []catalog.Command{&catalog.AddReplica{TableID: 1, Shard: 1, NodeID: 2, Why: catalog.ForOperator}}, l.Proposed)
}

// A transfer to a dead replica stops writes until raft gives it up.
func TestLeaderResignsOnlyToAReplicaAtWork(t *testing.T) {
	const resign = admin.ConfigType_CT_DOWNGRADE_TO_SECONDARY
	l := newLeader(t, 3)
	group := l.Create("a", 1, 2, 3).Shards[0].Group
	var sent []frame.Message
	l.Answer = func(_, _ string, arg, result frame.Message) error {
		sent = append(sent, arg)
		result.(*arion.ChangeMemberResponse).Err = base.ErrorCodeOf(code.Busy)
		return nil
	}

	l.Silence(2)
	require.Equal(t, code.Busy, l.proposeStep(0, resign, 1), "the tool gets the answer of the node")
	l.Silence(2, 3)
	require.Equal(t, code.InvalidParameters, l.proposeStep(0, resign, 1))
	require.Equal(t, []frame.Message{
		&arion.ChangeMemberRequest{TableID: 1, Group: group, Op: arion.MemberOp_TRANSFER_LEADER, ReplicaID: 3, NodeID: 3},
	}, sent)
}
