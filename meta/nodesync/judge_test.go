package nodesync

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

// A node that holds data obeys only the catalog that gave it to it, and never an older copy of that.
func TestJudge(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	id, now := l.Catalog.Settings.ClusterID, l.Catalog.Position()
	own := []*arion.ReplicaReport{{TableID: table.ID, TableNumber: table.Number, ReplicaID: 1}}
	place := func(cluster, era int64, version uint64) *arion.CatalogPosition {
		return &arion.CatalogPosition{ClusterID: cluster, Era: era, Version: int64(version)}
	}
	for _, tc := range []struct {
		name    string
		cluster string
		obeyed  *arion.CatalogPosition
		holds   []*arion.ReplicaReport
		doubt   string // empty: it may stay
		blocks  bool
	}{
		{"obeys this catalog", "c", place(id, now.Era, now.Version), own, "", false},
		{"is behind", "c", place(id, now.Era, now.Version-1), own, "", false},
		{"is new and empty", "c", nil, nil, "", false},
		{"is empty and comes from another catalog", "c", place(id+1, 5, 9), nil, "", false},
		{"is of another cluster", "d", place(id, now.Era, now.Version), own, `(node.cluster) for cluster "d"`, false},
		{"has seen more than this catalog", "c", place(id, now.Era, now.Version+1), own, "this catalog is an older copy", true},
		{"has seen a later era", "c", place(id, now.Era+1, 1), own, "does not contain the era", true},
		{"holds tables of a cluster of the same name", "c", place(id+1, now.Era, now.Version), own,
			"a different cluster with the same name", false},
		{"never obeyed, and holds a table of ours", "c", nil, own, "", false},
		{"never obeyed, and holds one that nobody knows", "c", nil, metatest.Held(table.ID), "does not contain table", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			q := metatest.SyncOf(1, tc.cluster, tc.obeyed)
			q.Replicas = tc.holds
			d := l.judge(l.Catalog, q)
			if tc.doubt == "" {
				require.Nil(t, d)
				return
			}
			require.NotNil(t, d)
			require.Contains(t, d.text, tc.doubt)
			require.Equal(t, tc.blocks, d.blocks)
		})
	}
}

// A node that syncs is told what to hold, and what of its data may go; when it knows that, nothing more.
func TestSync(t *testing.T) {
	l, ctx := newLeader(t, 2), context.Background()
	table := l.Create("a", 1)
	q := metatest.SyncOf(1, "c", nil)
	r := l.Sync(ctx, q, l.Time, "")
	require.Equal(t, code.OK, r.Err.Code(), r.Hint)
	require.Len(t, r.Tables, 1)
	require.Len(t, r.Replicas, 1)
	require.Equal(t, table.Shards[0].Group, r.Replicas[0].Group)
	require.False(t, r.Unchanged)

	q = metatest.SyncOf(1, "c", r.Position)
	q.KnownVersion = r.Version
	r = l.Sync(ctx, q, l.Time, "")
	require.True(t, r.Unchanged)
	require.Empty(t, r.Replicas)

	r = l.Sync(ctx, metatest.SyncOf(2, "c", r.Position), l.Time, "")
	require.Empty(t, r.Replicas, "it is the other one's")

	meta := metatest.SyncOf(1, "c", nil)
	meta.Node.Role = arion.NodeRole_META
	require.Equal(t, code.InvalidParameters, l.Sync(ctx, meta, l.Time, "").Err.Code())

	l.Leads, l.Elsewhere = false, 3
	r = l.Sync(ctx, metatest.SyncOf(1, "c", nil), l.Time, "")
	require.Equal(t, code.ForwardToOthers, r.Err.Code())
	require.Equal(t, "10.0.1.3:9000", r.LeaderAddress)
}

// Of two processes with the directory of one node, the one that has its place keeps it; a copy that is older than the node was
// comes back without the word of its replicas.
func TestLivesOfANode(t *testing.T) {
	const node = 9
	at := func(addr string, life, log int64, before ...int64) *arion.SyncRequest {
		q := metatest.SyncOf(node, "c", nil)
		q.Node.RPCAddress, q.Node.Life, q.Log = addr, life, log
		for _, l := range append(before, life) {
			q.Lives = append(q.Lives, &arion.NodeLife{Number: l, Log: 100 * l})
		}
		return q
	}
	for _, tc := range []struct {
		name     string
		next     *arion.SyncRequest
		answers  int64 // life that runs at the known address, 0: nobody does
		want     code.Code
		expelled bool
		outdated bool
	}{
		{"the same life", at("x:1", 1, 150), 1, code.OK, false, false},
		{"the next life", at("x:1", 2, 250, 1), 0, code.OK, false, false},
		{"a copy while the node runs", at("y:1", 3, 300, 1), 1, code.InconsistentState, true, false},
		{"an older copy", at("x:1", 4, 10), 0, code.OK, false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l, ctx := newLeader(t, 0), context.Background()
			require.Equal(t, code.OK, l.Sync(ctx, at("x:1", 1, 150), l.Time, "").Err.Code())
			r := l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{node}}})
			l.Answer = metatest.StatusOf("x:1", node, tc.answers)
			got := l.Sync(ctx, tc.next, l.Time, "")
			require.Equal(t, tc.want, got.Err.Code(), got.Hint)
			require.Equal(t, tc.expelled, got.Expelled)
			replica, _ := l.Catalog.Shard(r.TableID, 0).On(node)
			require.Equal(t, tc.outdated, replica.Outdated)
		})
	}
}

// What is decided by all replicas of a node is never decided by a report that leaves some out.
func TestPartialSync(t *testing.T) {
	l := newLeader(t, 2)
	table := l.Create("a", 1, 2)
	place := l.Sync(t.Context(), metatest.SyncOf(1, "c", nil), l.Time, "").Position
	report := &arion.ReplicaReport{TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}
	send := func(id, since int64, reports ...*arion.ReplicaReport) *arion.SyncResponse {
		q := metatest.SyncOf(1, "c", place)
		q.KnownVersion, q.ReportID, q.SinceReport, q.Replicas = place.Version, id, since, reports
		return l.Sync(t.Context(), q, l.Time, "")
	}
	require.Equal(t, code.IncompleteData, send(2, 1).Err.Code())
	require.True(t, send(2, 0, report).Unchanged)
	require.True(t, send(3, 2).Unchanged)
	require.Equal(t, report, l.Tracker.Report(1, table.ID, 0, 1))

	l.Must(&catalog.RemoveReplica{TableID: table.ID, ReplicaID: 1})
	require.Equal(t, code.IncompleteData, send(4, 3).Err.Code())
	r := send(4, 0, report)
	require.Equal(t, []*arion.ReplicaRef{{Group: report.Group, ReplicaID: 1}}, r.Gone)

	place = r.Position
	place.Era++ // only a node that holds nothing may come from another history
	require.Equal(t, code.IncompleteData, send(5, 4).Err.Code())
	require.Equal(t, code.InconsistentState, send(5, 0, report).Err.Code())
}

// After a lost catalog, another table may have the same table, shard and replica ids.
func TestReportOfAnotherGroupCountsForNothing(t *testing.T) {
	l := newLeader(t, 2)
	table := l.Create("a", 1, 2)
	q := metatest.SyncOf(2, "c", l.Sync(l.Context(), metatest.SyncOf(2, "c", nil), l.Time, "").Position)
	q.Replicas = []*arion.ReplicaReport{{TableID: 1, TableNumber: 5, Group: 5, ReplicaID: 2, Term: 99, LeaderReplicaID: 2}}
	r := l.Sync(l.Context(), q, l.Time, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Empty(t, r.Gone)
	require.EqualValues(t, 2, l.Tracker.Shard(table, 0).Term)
}

// Its copy of the right catalog is what a rebuild begins with.
func TestRefusedNodeGetsNoCatalogAndIsNotRegistered(t *testing.T) {
	l := newLeader(t, 1)
	for _, id := range []int64{1, 9} {
		q := metatest.SyncOf(id, "c", nil)
		q.Replicas = metatest.Held(77)
		r := l.Sync(l.Context(), q, l.Time, "")
		require.Empty(t, r.Catalog)
		require.Nil(t, r.Position)
	}
	require.Empty(t, l.Proposed)
}

// A node may be empty because a later catalog has moved its replicas away. An older copy would have
// it start them again, without their logs, under ids that have voted.
func TestEmptyNodeThatIsAheadIsRefusedIfItWouldBeGivenReplicas(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 1)
	later := &arion.CatalogPosition{ClusterID: l.Catalog.Settings.ClusterID, Era: 5, Version: 99}
	require.Equal(t, code.InconsistentState, l.Sync(l.Context(), metatest.SyncOf(1, "c", later), l.Time, "").Err.Code())

	r := l.Sync(l.Context(), metatest.SyncOf(2, "c", later), l.Time, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Equal(t, later, r.Judged, "the answer names the place that it was given for")
}

// A refused node asks every second. An era for each request would push the real history out.
func TestNodeThatIsAheadEndsOneEraOnly(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	ahead := &arion.CatalogPosition{ClusterID: l.Catalog.Settings.ClusterID, Era: l.Catalog.Position().Era, Version: 99}
	for range 3 {
		l.Sync(l.Context(), metatest.SyncOf(1, "c", ahead), l.Time, "")
	}
	require.Len(t, l.Catalog.History(), 2)
}

// A node that was away may discard a table only once it is purged, and only on the word of a
// catalog that it may obey.
func TestWhenANodeMayDiscardADroppedTable(t *testing.T) {
	l := newLeader(t, 1)
	table := l.Create("a", 1)
	goneFor := func(obeyed *arion.CatalogPosition) []*arion.ReplicaRef {
		q := metatest.SyncOf(1, "c", obeyed)
		q.Replicas = []*arion.ReplicaReport{{TableID: 1, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}}
		return l.Sync(l.Context(), q, l.Time, "").Gone
	}

	l.Must(&catalog.DropTable{Name: "a", ReserveSec: 1})
	require.Empty(t, goneFor(nil))

	l.Must(&catalog.PurgeTables{Passed: []catalog.Passed{{TableID: 1, Sec: 1}}})
	require.Empty(t, goneFor(&arion.CatalogPosition{ClusterID: l.Catalog.Settings.ClusterID, Era: 5}), "it may have been recalled in that era")
	require.Equal(t, []*arion.ReplicaRef{{Group: table.Shards[0].Group, ReplicaID: 1}}, goneFor(nil))
}

// The reconciler records the name a moment after the first election. Until then the settings count.
func TestClusterWithoutARecordedNameGoesByItsSettings(t *testing.T) {
	l := newLeader(t, 0)
	require.Nil(t, l.judge(catalog.New(), metatest.SyncOf(1, "c", nil)))
	require.NotNil(t, l.judge(catalog.New(), metatest.SyncOf(1, "", nil)))

	l.o.Cluster = "mistyped"
	require.Nil(t, l.judge(l.Catalog, metatest.SyncOf(1, "c", nil)), "afterwards the catalog does")
}
