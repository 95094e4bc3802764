package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

// Clients tell the two partition counts apart by the id that routes carry.
func TestDoubling(t *testing.T) {
	l := newLeader(t, 2)
	l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 2, ReplicaCount: 1, Placement: [][]int64{{1}, {2}}})
	l.report()
	routes := func() *admin.QueryCfgResponse {
		r, err := l.queryConfig(l.ctx, &admin.QueryCfgRequest{AppName: "a"})
		require.NoError(t, err)
		return r
	}
	before, q := routes(), &admin.StartPartitionSplitRequest{AppName: "a", NewPartitionCount_: 4}
	require.Equal(t, code.OK, codeOf(l.startSplit(l.ctx, q)))
	require.Equal(t, code.InvalidParameters, codeOf(l.startSplit(l.ctx, q)), "sent again, it does not double again")
	after := routes()
	require.NotEqual(t, before.AppID, after.AppID)
	require.Len(t, after.Partitions, 4)
	for i, p := range after.Partitions {
		require.Equal(t, after.AppID, p.Pid.AppID)
		require.Equal(t, before.Partitions[i%2].Primary, p.Primary, "nothing has moved")
	}
	for name, want := range map[string]code.Code{"a": code.InvalidState, "b": code.AppNotExist} {
		require.Equal(t, want, codeOf(l.querySplit(l.ctx, &admin.QuerySplitRequest{AppName: name})))
		require.Equal(t, want, codeOf(l.controlSplit(l.ctx, &admin.ControlSplitRequest{AppName: name, ControlType: admin.SplitControlType_CANCEL})))
	}
}

// Tools take the id of a partition from the routes.
func TestToolsNameADoubledTableByItsRoute(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 1)
	l.must(&catalog.DoublePartitions{Name: "a", Count: 8})
	routes, err := l.queryConfig(l.ctx, &admin.QueryCfgRequest{AppName: "a"})
	require.NoError(t, err)
	pid := routes.Partitions[7].Pid
	require.Equal(t, code.OK, codeOf(l.propose(l.ctx, &admin.ConfigurationBalancerRequest{
		Gpid: pid, ActionList: []*admin.ConfigurationProposalAction{{Target: at(1), Node: at(2), Type: admin.ConfigType_CT_ADD_SECONDARY}},
	})))
	l.silence(1)
	r, err := l.diagnose(l.ctx, &admin.DddDiagnoseRequest{Pid: pid})
	require.NoError(t, err)
	require.Len(t, r.Partitions, 1)
}

func TestShardListFollowsASplit(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	l.refuses("shard.split a.0 1000", "cannot be split at slot 1000") // within a partition
	l.says("shard.split a.0 4000")
	for _, step := range []struct {
		happens func()
		want    string
	}{
		{func() { l.silence(1) }, "is to split, but it has no leader\n$"},
		{func() { l.silence(3) }, "is to split, but a replica is not at work\n$"},
		{func() { l.report() }, "is to split\n$"},
		{func() { l.must(&catalog.CutShard{TableID: 1}) }, "splits\n$"},
		{func() { l.refuses("shard.split a.0 cancel", "no way back") }, "splits\n$"},
		{func() { l.must(&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2}}) }, "splits\n1.1 .* begins\n$"},
		{func() { l.must(&catalog.ChildReady{TableID: 1}); l.report() }, `1.0 \S+ 1 .* serves\n1.1 \S+ 3 .* serves\n$`},
	} {
		step.happens()
		require.Regexp(t, step.want, l.says("shard.list"))
	}
}
