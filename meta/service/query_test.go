package service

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
)

func TestBallotDoesNotGoBackWhenTheRecordedLeaderIsRemoved(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3) // the last reports are of term 2
	l.must(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 7, ReplicaID: 3}}})
	l.must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 3})
	require.EqualValues(t, 7, l.shardConfig(l.state, l.state.Table(1), 0).Ballot)
	require.Equal(t, "7", l.partitionRows(l.state, l.state.Table(1))["0"]["ballot"], "nor on the page /meta/app")
}

// cutOff is a leader that reaches no quorum and does not know it yet.
type cutOff struct{ *leader }

func (cutOff) Barrier(ctx context.Context) (*catalog.State, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestRoutesWithoutAQuorum(t *testing.T) {
	for name, tc := range map[string]struct {
		table     string
		forwarded bool
		want      code.Code
		after     time.Duration
	}{
		"come from local knowledge":               {"a", false, code.OK, 500 * time.Millisecond},
		"never say that a table is missing":       {"b", false, code.Timeout, readTimeout},
		"are not passed off as those of a leader": {"a", true, code.Timeout, readTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, 1), time.Now()
			l.create("a", 1)
			l.o.Group = cutOff{l}
			ctx, cancel := context.WithTimeout(l.ctx, readTimeout)
			defer cancel()
			c := method[admin.QueryCfgRequest, admin.QueryCfgResponse]{serve: l.queryConfig, fail: l.noConfig}
			r := answer(ctx, l.Service, c, &admin.QueryCfgRequest{AppName: tc.table}, !tc.forwarded)
			require.Equal(t, tc.want, r.Err.Code(), name)
			require.Equal(t, tc.want == code.OK, r.IsStateful, "Python's client goes by this field")
			require.Equal(t, tc.after, time.Since(began), name)
		})
	}
}

func TestNewLeaderRoutesOnceItHasAskedTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 2)
		l.create("a", 1, 2)
		l.now = l.now.Add(time.Second)
		l.o.Tracker.Lead()
		time.AfterFunc(time.Second, func() {
			l.o.Tracker.Told(1, nil)
			l.o.Tracker.Told(2, []*arion.ReplicaReport{{TableID: 1, ReplicaID: 2, Term: 3, LeaderReplicaID: 2}})
		})
		r, err := l.queryConfig(l.ctx, &admin.QueryCfgRequest{AppName: "a"})
		require.NoError(t, err)
		require.Equal(t, at(2), r.Partitions[0].Primary)
	})
}

func TestRoutesInventNoReplicas(t *testing.T) {
	l := newLeader(t, 2)
	l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 2, ReplicaCount: 2, Placement: [][]int64{{1, 2}}})
	r := l.config(l.state, l.state.Table(1), &admin.QueryCfgRequest{PartitionIndices: []int32{-1, 2}})
	require.Len(t, r.Partitions, 2, "no valid index means all")
	require.True(t, r.Partitions[0].Primary.IsZero())
	require.Empty(t, r.Partitions[0].Secondaries)
	require.EqualValues(t, 1, r.Partitions[0].Ballot)
}
