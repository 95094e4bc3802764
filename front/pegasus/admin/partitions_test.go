package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func (l *leader) setCount(count int32) code.Code {
	return codeOf(handle(l.Context(), l, l.setReplicaCount, &admin.ConfigurationSetMaxReplicaCountRequest{AppName: "a", MaxReplicaCount: count}))
}

// A count that cannot be reached would stay "updating" for ever, and block the change back.
func TestReplicaCountRisesOnlyIfEnoughNodesTakeReplicas(t *testing.T) {
	for name, unfit := range map[string]func(*leader){
		"dead":     func(l *leader) { l.Silence(3) },
		"draining": func(l *leader) { l.Says("node.drain " + metatest.Address(3)) },
		"relieved": func(l *leader) { l.Says("node.drain " + metatest.Address(3) + " leaders") },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 3)
			l.Create("a", 1)
			unfit(l)
			require.Equal(t, code.InvalidParameters, l.setCount(3))
			require.Equal(t, code.OK, l.setCount(2))
		})
	}
}

// Tools read the new count at once, and poll the table's settings for the end of the change.
func TestChangeOfTheReplicaCountAsToolsSeeIt(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1)
	require.Equal(t, code.OK, l.setCount(3))

	r, err := handle(l.Context(), l, l.getReplicaCount, &admin.ConfigurationGetMaxReplicaCountRequest{AppName: "a"})
	require.NoError(t, err)
	require.EqualValues(t, 3, r.MaxReplicaCount)
	require.Equal(t, "updating;3", appInfo(l.Catalog.Table(1)).Envs["max_replica_count.update"])

	l.Must(&catalog.ReplicaCountDone{TableID: 1})
	require.Equal(t, code.OK, l.setCount(2))
}

func TestReplicaCountThatCannotBeReachedIsTakenBack(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2)
	require.Equal(t, code.OK, l.setCount(3))
	l.Silence(3)
	require.Equal(t, code.OK, l.setCount(3), "a repetition changes nothing")
	require.Equal(t, code.InvalidParameters, l.setCount(0))
	require.Equal(t, "updating;3", l.Catalog.Table(1).Envs[catalog.CountEnv])

	require.Equal(t, code.OK, l.setCount(2))
	require.EqualValues(t, 2, l.Catalog.Table(1).ReplicaCount)
	require.Equal(t, "updating;2", l.Catalog.Table(1).Envs[catalog.CountEnv])
}

func TestLowerReplicaCountIsTakenBackWhileANodeIsDown(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Silence(3)
	require.Equal(t, code.OK, l.setCount(1))
	require.Equal(t, code.InvalidParameters, l.setCount(4))
	require.Equal(t, code.OK, l.setCount(3), "the shard still has three")
}

// Clients tell the two partition counts apart by the id that routes carry.
func TestDoubling(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 2, ReplicaCount: 1, Placement: [][]int64{{1}, {2}}})
	l.Report()
	routes := func() *admin.QueryCfgResponse {
		r, err := handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "a"})
		require.NoError(t, err)
		return r
	}
	before, q := routes(), &admin.StartPartitionSplitRequest{AppName: "a", NewPartitionCount_: 4}
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startSplit, q)))
	require.Equal(t, code.InvalidParameters, codeOf(handle(l.Context(), l, l.startSplit, q)), "sent again, it does not double again")
	after := routes()
	require.NotEqual(t, before.AppID, after.AppID)
	require.Len(t, after.Partitions, 4)
	for i, p := range after.Partitions {
		require.Equal(t, after.AppID, p.Pid.AppID)
		require.Equal(t, before.Partitions[i%2].Primary, p.Primary, "nothing has moved")
	}
	for name, want := range map[string]code.Code{"a": code.InvalidState, "b": code.AppNotExist} {
		require.Equal(t, want, codeOf(handle(l.Context(), l, l.querySplit, &admin.QuerySplitRequest{AppName: name})))
		require.Equal(t, want, codeOf(handle(l.Context(), l, l.controlSplit, &admin.ControlSplitRequest{AppName: name, ControlType: admin.SplitControlType_CANCEL})))
	}
}

// Tools take the id of a partition from the routes.
func TestToolsNameADoubledTableByItsRoute(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 1)
	l.Must(&catalog.DoublePartitions{Name: "a", Count: 8})
	routes, err := handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "a"})
	require.NoError(t, err)
	pid := routes.Partitions[7].Pid
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.propose, &admin.ConfigurationBalancerRequest{
		Gpid: pid, ActionList: []*admin.ConfigurationProposalAction{{Target: at(1), Node: at(2), Type: admin.ConfigType_CT_ADD_SECONDARY}},
	})))
	l.Silence(1)
	r, err := handle(l.Context(), l, l.diagnose, &admin.DddDiagnoseRequest{Pid: pid})
	require.NoError(t, err)
	require.Len(t, r.Partitions, 1)
}

// leaderless asks for all shards without a leader, as ddd_diagnose does.
func (l *leader) leaderless() []*admin.DddPartitionInfo {
	r, err := handle(l.Context(), l, l.diagnose, &admin.DddDiagnoseRequest{})
	require.NoError(l.T, err)
	return r.Partitions
}

// The child of a split starts its raft terms from the beginning. An operator compares the ballot of
// a missing replica with that of its partition, so both must count on from the parent's.
func TestBallotOfAMissingReplicaIsThatOfTheRoutes(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Must(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 40, ReplicaID: 1}}})
	l.Must(&catalog.SplitShard{TableID: 1})
	l.Must(&catalog.CutShard{TableID: 1})
	l.Must(&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1}})
	l.Report() // in term 2
	l.Silence(1)

	child := l.leaderless()[1]
	require.EqualValues(t, 42, child.Config.Ballot)
	require.EqualValues(t, 42, child.Dropped[0].Ballot)
	require.EqualValues(t, 1, child.Config.Pid.PartitionIndex, "the upper half begins with the first odd partition")
}

// The diagnosis tells a replica that was last seen at some index from one that this leader has
// never heard of. Zero would claim that the second is empty.
func TestDiagnosisSaysWhatIsKnownOfEachMissingReplica(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Tracker.Synced(metatest.SyncOf(2, "c", nil)) // without a report
	l.Must(&catalog.NoteAway{NodeID: 1, UnixSec: 500})
	l.Silence(1, 2)

	require.Equal(t, []*admin.DddNodeInfo{
		{Node: at(1), HpNode: base.HostPortOf(metatest.Address(1)), DropTimeMs: 500_000, IsCollected: true,
			Ballot: 2, LastCommittedDecree: 10, LastPreparedDecree: 10},
		{Node: at(2), HpNode: base.HostPortOf(metatest.Address(2)), Ballot: -1, LastCommittedDecree: -1,
			LastPreparedDecree: -1},
	}, l.leaderless()[0].Dropped)
}

// A diagnosis invites a recovery that loses writes, so it must not be given lightly.
func TestShardsThatAreNotDiagnosed(t *testing.T) {
	t.Run("only a follower is missing", func(t *testing.T) {
		l := newLeader(t, 3)
		l.Create("a", 1, 2, 3)
		l.Silence(3)
		require.Empty(t, l.leaderless())
	})
	t.Run("the table is being created", func(t *testing.T) {
		l := newLeader(t, 1)
		l.Stalled = true
		l.Create("a", 1)
		l.Silence(1)
		require.Empty(t, l.leaderless())
	})
	t.Run("the meta leader is new", func(t *testing.T) {
		l := newLeader(t, 1)
		l.CreateShards([]int64{1})
		require.Len(t, l.leaderless(), 1, "nothing is reported")
		l.Tracker.Lead()
		require.Empty(t, l.leaderless())
	})
}

func TestPartitionSelectsTheShardThatStoresIt(t *testing.T) {
	table := newLeader(t, 1).CreateShards([]int64{1}, []int64{1})
	for partition, want := range map[int32][]bool{
		-2: {false, false},
		-1: {true, true},
		2:  {true, false},
		3:  {false, true},
	} {
		pid := &base.Gpid{AppID: table.ID, PartitionIndex: partition}
		require.Equal(t, want, []bool{asked(pid, table, 0), asked(pid, table, 1)}, "partition %d", partition)
	}
}
