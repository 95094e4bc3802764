package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// A node that is told "unchanged" has what a complete answer would give it, but for the versions of tables.
func TestNodeThatIsCurrentMissesNothing(t *testing.T) {
	w := newWorld(t, 1, 40)
	w.must(catalog.NewEra())
	holds := func(node int64) []any {
		tables, replicas, nodes := Desired(w.s, node)
		for _, c := range tables {
			c.Version = 0
		}
		return []any{tables, replicas, len(nodes), w.s.Modules()}
	}
	has, syncs, spared := map[int64][]any{}, map[int64]*arion.SyncRequest{}, 0
	for _, c := range []catalog.Command{ // nodes 10, 12, 13, 15 and 17 are not always notified
		&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 2, Placement: [][]int64{{10, 12}, {13, 15}}},
		&catalog.TableReady{TableID: 1},
		&catalog.AddReplica{TableID: 1, NodeID: 17},
		&catalog.PromoteReplica{TableID: 1, ReplicaID: 3},
		&catalog.RemoveReplica{TableID: 1, ReplicaID: 1},
		&catalog.UpdateEnvs{Name: "t", Op: catalog.EnvSet, Keys: []string{"k"}, Values: []string{"v"}},
		&catalog.SplitShard{TableID: 1},
		&catalog.CutShard{TableID: 1},
		&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{2, 3}},
		&catalog.ChildReady{TableID: 1},
		&catalog.RemoveReplica{TableID: 1, ReplicaID: 2},
		&catalog.ReformShard{TableID: 1, Shard: 1, ReplicaID: 1, Number: catalog.DrawNumber()},
		&catalog.RegisterNode{Node: *w.s.Node(13), Outdated: true},
		&catalog.PutModule{File: "m", Source: "s"},
		&catalog.DropTable{Name: "t", ReserveSec: 1},
		&catalog.PurgeTables{Passed: []catalog.Passed{{TableID: 1, Sec: 1}}},
		&catalog.ForgetNode{NodeID: 40},
	} {
		w.must(c)
		for node := int64(10); node <= 17; node++ {
			if q := syncs[node]; q == nil || !Current(w.s, q) {
				has[node], syncs[node] = holds(node), syncAt(w.s, node)
			} else if uint64(q.KnownVersion) < w.s.Version {
				spared++
			}
			require.Equal(t, holds(node), has[node], "node %d after %T", node, c)
		}
	}
	require.Greater(t, spared, 10)
}

// syncAt is the SYNC of a node that has acted on this state.
func syncAt(s *catalog.State, node int64) *arion.SyncRequest {
	return &arion.SyncRequest{
		Node: &arion.NodeEndpoint{NodeID: node}, KnownVersion: int64(s.Version),
		Obeyed: &arion.CatalogPosition{ClusterID: s.Settings.ClusterID, Era: s.Position().Era, Version: int64(s.Version)},
	}
}

func TestVersionOfAnotherHistoryIsNotCurrent(t *testing.T) {
	w := newWorld(t, 1, 40)
	w.must(catalog.NewEra())
	before := w.s
	w.create("t", [][]int64{{1}})
	require.True(t, Current(w.s, syncAt(before, 10)))
	for name, spoil := range map[string]func(*arion.SyncRequest){
		"just started":      func(q *arion.SyncRequest) { q.KnownVersion = 0 },
		"has noted nothing": func(q *arion.SyncRequest) { q.Obeyed = nil },
		"another era":       func(q *arion.SyncRequest) { q.Obeyed.Era++ },
		"another cluster":   func(q *arion.SyncRequest) { q.Obeyed.ClusterID, q.KnownVersion = 1, int64(w.s.Version) },
		"ahead":             func(q *arion.SyncRequest) { q.KnownVersion, q.Obeyed.Version = 1000, 1000 },
	} {
		q := syncAt(before, 10)
		spoil(q)
		require.False(t, Current(w.s, q), name)
	}
}
