package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
)

func TestDemand(t *testing.T) {
	var d demand
	now := time.Now()
	reports := []*arion.ReplicaReport{
		{TableID: 2, State: arion.ReplicaState_OPENING}, {TableID: 1, State: arion.ReplicaState_SERVING},
		{TableID: 2, State: arion.ReplicaState_OPENING}, {TableID: 3, State: arion.ReplicaState_OPENING},
	}
	require.Empty(t, d.among(reports, now))
	d.note(1, now)
	d.note(2, now)
	require.Equal(t, []int32{2}, d.among(reports, now))
	require.Empty(t, d.among(reports, now.Add(2*demandLife)))
	require.Empty(t, d.asked)
}

// A restarting node opens first what clients are waiting for.
func TestQueryForRoutesHurriesTheNodeThatOpensTheTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newLeader(t, 1), syncOf(1, "c", nil)
		for _, name := range []string{"idle", "wanted"} {
			table := l.create(name, 1)
			q.Replicas = append(q.Replicas, &arion.ReplicaReport{
				TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1, State: arion.ReplicaState_KEPT,
			})
		}
		require.Equal(t, code.OK, codeOf(l.queryConfig(l.ctx, &admin.QueryCfgRequest{AppName: "wanted"})))

		time.Sleep(demandLife)
		require.Equal(t, []int32{2}, l.sync(l.ctx, q, time.Now(), "").Demanded)
		time.Sleep(time.Millisecond)
		require.Empty(t, l.sync(l.ctx, q, time.Now(), "").Demanded)
	})
}
