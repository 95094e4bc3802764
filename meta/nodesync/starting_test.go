package nodesync

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/test/metatest"
)

// behindOnNode3 makes table a with a third replica that has stood at index 4 for some seconds, while its
// leader is at 10.
func behindOnNode3(t *testing.T) (l *leader, third *arion.SyncRequest) {
	l = newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	third = metatest.SyncOf(3, "c", &arion.CatalogPosition{
		ClusterID: l.Catalog.Settings.ClusterID, Era: l.Catalog.Position().Era, Version: int64(l.Catalog.Version)})
	third.Starting = true
	for range 6 {
		l.Time = l.Time.Add(time.Second)
		l.Report(3)
		third.Replicas = []*arion.ReplicaReport{{TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 3,
			State: arion.ReplicaState_SERVING, Term: 2, LeaderReplicaID: 1, AppliedIndex: 4}}
		l.Tracker.Synced(third)
	}
	return l, third
}

func TestStartingNodeWaitsOnlyForShardsWithALeader(t *testing.T) {
	l, third := behindOnNode3(t)
	require.Equal(t, "catching up with the leaders of 1 shard; a.0: 6 log entries behind", l.Sync(l.Context(), third, l.Time, "").CatchingUp)

	l.Time = l.Time.Add(time.Minute) // the others have stopped
	r := l.Sync(l.Context(), third, l.Time, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Empty(t, r.CatchingUp)
}

func TestNobodyCountsOnAReplicaThatIsBehind(t *testing.T) {
	l, _ := behindOnNode3(t)
	const trouble = "replica 3 on 10.0.0.3:9001 is catching up: 6 log entries behind"
	require.Contains(t, l.Says("repair.status"), trouble)
	require.Contains(t, l.Says("shard.list"), " 10.0.0.1:9001 10.0.0.2:9001 serves")
	require.Contains(t, l.Says("shard.progress"), `"node":"10.0.0.3:9001","new":false,"entries":6`)
	require.JSONEq(t, `[{"group":"a.0","node":"10.0.0.2:9001","why":"`+trouble+`","always":false}]`, l.Says("node.needed "+metatest.Address(2)))
	require.Equal(t, "[]", l.Says("node.needed "+metatest.Address(3)))
	table := l.Catalog.Table(1)
	require.ErrorContains(t, l.MoveShard(l.Context(), l.Catalog, table, 0, api.Move{From: &table.Shards[0].Replicas[1]}),
		"not running")

	l.Says("node.drain " + metatest.Address(2) + " leaders")
	require.Contains(t, l.Says("node.drain-status"), "needed=1 moving")
	l.Report()
	require.Contains(t, l.Says("node.drain-status"), "stuck=0 relieved")
}

func TestEventOfANodeIsRecordedOnce(t *testing.T) {
	l := newLeader(t, 1)
	q := metatest.SyncOf(1, "c", nil)
	q.Events = []*arion.NodeEvent{{UnixMs: 5, Warning: true, Text: "disk b has failed"}}
	for range 2 { // the first answer is lost
		l.Sync(l.Context(), q, l.Time, "")
	}
	require.Equal(t, 1, strings.Count(l.Says("event.list"), `"kind":"disk","warning":true,"subject":"10.0.0.1:9001","text":"disk b has failed"`))
}
