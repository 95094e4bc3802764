package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

func TestBallotDoesNotGoBackWhenTheRecordedLeaderIsRemoved(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3) // the last reports are of term 2
	l.Must(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 7, ReplicaID: 3}}})
	l.Must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 3})
	require.EqualValues(t, 7, l.shardConfig(l.Catalog, l.Catalog.Table(1), 0).Ballot)
	require.Equal(t, "7", l.partitionRows(l.Catalog, l.Catalog.Table(1))["0"]["ballot"], "nor on the page /meta/app")
}

func TestRoutesWithoutAQuorum(t *testing.T) {
	for name, tc := range map[string]struct {
		table string
		want  code.Code
		after time.Duration
	}{
		"come from local knowledge":         {"a", code.OK, 500 * time.Millisecond},
		"never say that a table is missing": {"b", code.Timeout, dispatch.ReadTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, 1), time.Now()
			l.Create("a", 1)
			l.Group = metatest.CutOff{Fake: l.Fake}
			ctx, cancel := context.WithTimeout(l.Context(), dispatch.ReadTimeout)
			defer cancel()
			r := l.routes(ctx, &admin.QueryCfgRequest{AppName: tc.table})
			require.Equal(t, tc.want, r.Err.Code(), name)
			require.Equal(t, tc.want == code.OK, r.IsStateful, "Python's client goes by this field")
			require.Equal(t, tc.after, time.Since(began), name)
		})
	}
}

func TestNewLeaderRoutesOnceItHasAskedTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 2)
		l.Create("a", 1, 2)
		l.Time = l.Time.Add(time.Second)
		l.Tracker.Lead()
		time.AfterFunc(time.Second, func() {
			l.Tracker.Told(1, nil)
			l.Tracker.Told(2, []*arion.ReplicaReport{{TableID: 1, ReplicaID: 2, Term: 3, LeaderReplicaID: 2}})
		})
		r, err := handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "a"})
		require.NoError(t, err)
		require.Equal(t, at(2), r.Partitions[0].Primary)
	})
}

func TestRoutesInventNoReplicas(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 2, ReplicaCount: 2, Placement: [][]int64{{1, 2}}})
	r := l.config(l.Catalog, l.Catalog.Table(1), &admin.QueryCfgRequest{PartitionIndices: []int32{-1, 2}})
	require.Len(t, r.Partitions, 2, "no valid index means all")
	require.True(t, r.Partitions[0].Primary.IsZero())
	require.Empty(t, r.Partitions[0].Secondaries)
	require.EqualValues(t, 1, r.Partitions[0].Ballot)
}

// A restarting node opens first what clients are waiting for.
func TestQueryForRoutesHurriesTheNodeThatOpensTheTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newLeader(t, 1), metatest.SyncOf(1, "c", nil)
		for _, name := range []string{"idle", "wanted"} {
			table := l.Create(name, 1)
			q.Replicas = append(q.Replicas, &arion.ReplicaReport{
				TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1, State: arion.ReplicaState_KEPT,
			})
		}
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.queryConfig, &admin.QueryCfgRequest{AppName: "wanted"})))

		time.Sleep(10 * time.Second)
		require.Equal(t, []int32{2}, l.nodes.Sync(l.Context(), q, time.Now(), "").Demanded)
		time.Sleep(time.Millisecond)
		require.Empty(t, l.nodes.Sync(l.Context(), q, time.Now(), "").Demanded)
	})
}

func TestRoutesByShardsSayTheSameAsByPartitions(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 16, ReplicaCount: 1, Placement: [][]int64{{1}, {2}}})
	l.Tracker.Told(1, []*arion.ReplicaReport{{TableID: 1, ReplicaID: 1, Term: 3, LeaderReplicaID: 1}})
	long := l.config(l.Catalog, l.Catalog.Table(1), &admin.QueryCfgRequest{})
	short := l.config(l.Catalog, l.Catalog.Table(1), &admin.QueryCfgRequest{WantsShards: new(true)})
	require.Nil(t, long.EntryOf)
	require.Len(t, short.Partitions, 2)
	require.NotEqual(t, short.Partitions[0].Primary, short.Partitions[1].Primary)
	require.Len(t, short.EntryOf, 16)
	for i, want := range long.Partitions {
		got := *short.Partitions[short.EntryOf[i]]
		got.Pid = want.Pid
		require.Equal(t, *want, got)
	}
	asked := l.config(l.Catalog, l.Catalog.Table(1), &admin.QueryCfgRequest{WantsShards: new(true), PartitionIndices: []int32{5}})
	require.Equal(t, long.Partitions[5:6], asked.Partitions)
	require.Nil(t, asked.EntryOf)
}
