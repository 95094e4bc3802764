package service

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

// syncOf is what a node says that obeyed a catalog until now, nil if it is new.
func syncOf(node int64, cluster string, obeyed *arion.CatalogPosition) *arion.SyncRequest {
	return &arion.SyncRequest{
		Node:        &arion.NodeEndpoint{NodeID: node, Boot: 1, Role: arion.NodeRole_REPLICA, RPCAddress: address(node)},
		ClusterName: cluster, Obeyed: obeyed,
	}
}

// held is a replica of a table that no catalog here has made.
func held(table int32) []*arion.ReplicaReport {
	return []*arion.ReplicaReport{{TableID: table, TableNumber: catalog.DrawNumber(), ReplicaID: 1, State: arion.ReplicaState_SERVING}}
}

// A node that holds data obeys only the catalog that gave it to it, and never an older copy of that.
func TestJudge(t *testing.T) {
	l := newLeader(t, 3)
	table := l.create("a", 1, 2, 3)
	id, now := l.state.Settings.ClusterID, l.state.Position()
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
		{"is of another cluster", "d", place(id, now.Era, now.Version), own, `belongs to cluster "d"`, false},
		{"has seen more than this catalog", "c", place(id, now.Era, now.Version+1), own, "this catalog is an older copy", true},
		{"has seen a later era", "c", place(id, now.Era+1, 1), own, "does not know the era", true},
		{"holds tables of a cluster of the same name", "c", place(id+1, now.Era, now.Version), own, "of another one with that name", false},
		{"never obeyed, and holds a table of ours", "c", nil, own, "", false},
		{"never obeyed, and holds one that nobody knows", "c", nil, held(table.ID), "does not know table", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			q := syncOf(1, tc.cluster, tc.obeyed)
			q.Replicas = tc.holds
			d := l.judge(l.state, q)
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
	table := l.create("a", 1)
	q := syncOf(1, "c", nil)
	r := l.sync(ctx, q, l.now, "")
	require.Equal(t, code.OK, r.Err.Code(), r.Hint)
	require.Len(t, r.Tables, 1)
	require.Len(t, r.Replicas, 1)
	require.Equal(t, table.Shards[0].Group, r.Replicas[0].Group)
	require.False(t, r.Unchanged)

	q = syncOf(1, "c", r.Position)
	q.KnownVersion = r.Version
	r = l.sync(ctx, q, l.now, "")
	require.True(t, r.Unchanged)
	require.Empty(t, r.Replicas)

	r = l.sync(ctx, syncOf(2, "c", r.Position), l.now, "")
	require.Empty(t, r.Replicas, "it is the other one's")

	meta := syncOf(1, "c", nil)
	meta.Node.Role = arion.NodeRole_META
	require.Equal(t, code.InvalidParameters, l.sync(ctx, meta, l.now, "").Err.Code())

	l.leads, l.elsewhere = false, 3
	r = l.sync(ctx, syncOf(1, "c", nil), l.now, "")
	require.Equal(t, code.ForwardToOthers, r.Err.Code())
	require.Equal(t, "10.0.1.3:9000", r.LeaderAddress)
}

// Of two processes with the directory of one node, the one that has its place keeps it; a copy that is older than the node was
// comes back without the word of its replicas.
func TestLivesOfANode(t *testing.T) {
	const node = 9
	at := func(addr string, life, log int64, before ...int64) *arion.SyncRequest {
		q := syncOf(node, "c", nil)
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
			require.Equal(t, code.OK, l.sync(ctx, at("x:1", 1, 150), l.now, "").Err.Code())
			r := l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{node}}})
			l.answer = statusOf("x:1", node, tc.answers)
			got := l.sync(ctx, tc.next, l.now, "")
			require.Equal(t, tc.want, got.Err.Code(), got.Hint)
			require.Equal(t, tc.expelled, got.Expelled)
			replica, _ := l.state.Shard(r.TableID, 0).On(node)
			require.Equal(t, tc.outdated, replica.Outdated)
		})
	}
}

// What is decided by all replicas of a node is never decided by a report that leaves some out.
func TestPartialSync(t *testing.T) {
	l := newLeader(t, 2)
	table := l.create("a", 1, 2)
	place := l.sync(t.Context(), syncOf(1, "c", nil), l.now, "").Position
	report := &arion.ReplicaReport{TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}
	send := func(id, since int64, reports ...*arion.ReplicaReport) *arion.SyncResponse {
		q := syncOf(1, "c", place)
		q.KnownVersion, q.ReportID, q.SinceReport, q.Replicas = place.Version, id, since, reports
		return l.sync(t.Context(), q, l.now, "")
	}
	require.Equal(t, code.IncompleteData, send(2, 1).Err.Code())
	require.True(t, send(2, 0, report).Unchanged)
	require.True(t, send(3, 2).Unchanged)
	require.Equal(t, report, l.o.Tracker.Report(1, table.ID, 0, 1))

	l.must(&catalog.RemoveReplica{TableID: table.ID, ReplicaID: 1})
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
	table := l.create("a", 1, 2)
	q := syncOf(2, "c", l.sync(l.ctx, syncOf(2, "c", nil), l.now, "").Position)
	q.Replicas = []*arion.ReplicaReport{{TableID: 1, TableNumber: 5, Group: 5, ReplicaID: 2, Term: 99, LeaderReplicaID: 2}}
	r := l.sync(l.ctx, q, l.now, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Empty(t, r.Gone)
	require.EqualValues(t, 2, l.o.Tracker.Shard(table, 0).Term)
}

// Its copy of the right catalog is what a rebuild begins with.
func TestRefusedNodeGetsNoCatalogAndIsNotRegistered(t *testing.T) {
	l := newLeader(t, 1)
	for _, id := range []int64{1, 9} {
		q := syncOf(id, "c", nil)
		q.Replicas = held(77)
		r := l.sync(l.ctx, q, l.now, "")
		require.Empty(t, r.Catalog)
		require.Nil(t, r.Position)
	}
	require.Empty(t, l.proposed)
}

// Meta servers that were wiped have no tables, and applications would create theirs anew, empty. A
// cluster that has tables is not stopped by a server that strays in from a namesake.
func TestNodeOfANamesakeBlocksOnlyAnEmptyCatalog(t *testing.T) {
	for hasTables, want := range map[bool]code.Code{false: code.InconsistentState, true: code.OK} {
		l := newLeader(t, 1)
		if hasTables {
			l.create("other", 1)
		}
		q := syncOf(9, "c", &arion.CatalogPosition{ClusterID: 7})
		q.Replicas = held(1)
		require.Equal(t, code.InconsistentState, l.sync(l.ctx, q, l.now, "").Err.Code())
		require.Equal(t, want, l.createAsked(options(1, false)))
	}
}

// A node may be empty because a later catalog has moved its replicas away. An older copy would have
// it start them again, without their logs, under ids that have voted.
func TestEmptyNodeThatIsAheadIsRefusedIfItWouldBeGivenReplicas(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 1)
	later := &arion.CatalogPosition{ClusterID: l.state.Settings.ClusterID, Era: 5, Version: 99}
	require.Equal(t, code.InconsistentState, l.sync(l.ctx, syncOf(1, "c", later), l.now, "").Err.Code())

	r := l.sync(l.ctx, syncOf(2, "c", later), l.now, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Equal(t, later, r.Judged, "the answer names the place that it was given for")
}

// A refused node asks every second. An era for each request would push the real history out.
func TestNodeThatIsAheadEndsOneEraOnly(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	ahead := &arion.CatalogPosition{ClusterID: l.state.Settings.ClusterID, Era: l.state.Position().Era, Version: 99}
	for range 3 {
		l.sync(l.ctx, syncOf(1, "c", ahead), l.now, "")
	}
	require.Len(t, l.state.History(), 2)
}

// A node that was away may discard a table only once it is purged, and only on the word of a
// catalog that it may obey.
func TestWhenANodeMayDiscardADroppedTable(t *testing.T) {
	l := newLeader(t, 1)
	table := l.create("a", 1)
	goneFor := func(obeyed *arion.CatalogPosition) []*arion.ReplicaRef {
		q := syncOf(1, "c", obeyed)
		q.Replicas = []*arion.ReplicaReport{{TableID: 1, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}}
		return l.sync(l.ctx, q, l.now, "").Gone
	}

	l.must(&catalog.DropTable{Name: "a", ReserveSec: 1})
	require.Empty(t, goneFor(nil))

	l.must(&catalog.PurgeTables{Passed: []catalog.Passed{{TableID: 1, Sec: 1}}})
	require.Empty(t, goneFor(&arion.CatalogPosition{ClusterID: l.state.Settings.ClusterID, Era: 5}), "it may have been recalled in that era")
	require.Equal(t, []*arion.ReplicaRef{{Group: table.Shards[0].Group, ReplicaID: 1}}, goneFor(nil))
}

// The reconciler records the name a moment after the first election. Until then the settings count.
func TestClusterWithoutARecordedNameGoesByItsSettings(t *testing.T) {
	l := newLeader(t, 0)
	require.Nil(t, l.judge(catalog.New(), syncOf(1, "c", nil)))
	require.NotNil(t, l.judge(catalog.New(), syncOf(1, "", nil)))

	l.o.Cluster = "mistyped"
	require.Nil(t, l.judge(l.state, syncOf(1, "c", nil)), "afterwards the catalog does")
}
