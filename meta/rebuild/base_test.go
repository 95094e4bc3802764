package rebuild

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

func TestSurvivorDecidesWhichClusterIsRebuilt(t *testing.T) {
	w := newWorld(t, 3)
	survivor := w.s
	w.create("t", 2, 1, 2, 3)
	d := w.s.Draft()
	d.Settings.ClusterID = 8
	from := w.all(d.State()) // the third server obeys our catalog, but has kept a copy of the other
	from[0].Obeyed.ClusterID, from[1].Obeyed.ClusterID = 8, 8
	got, ours, _ := Base(cluster, survivor, from)
	require.Same(t, survivor, got)
	require.Equal(t, from[2:], ours)
}

func TestBaseIsTheNewerOfSurvivorAndCopy(t *testing.T) {
	w := newWorld(t, 1)
	states := []*catalog.State{w.s}
	for _, c := range []catalog.Command{&catalog.SetLevel{Level: catalog.LevelLively}, catalog.NewEra(), &catalog.PutModule{File: "m", Source: "s"}} {
		w.do(c)
		states = append(states, w.s)
	}
	for i, survivor := range states {
		for j, copied := range states {
			got, _, _ := Base(cluster, survivor, w.all(copied))
			require.Equal(t, states[max(i, j)].Snapshot(), got.Snapshot(), "survivor %d, copy %d", i, j)
		}
	}
}

func TestClusterWithTheMostReplicasIsRebuilt(t *testing.T) {
	server := func(name string, id int64, replicas int) *arion.HoldingsResponse {
		return &arion.HoldingsResponse{ClusterName: name, Obeyed: &arion.CatalogPosition{ClusterID: id}, Held: make([]*arion.HeldReplica, replicas)}
	}
	for name, from := range map[string][]*arion.HoldingsResponse{
		"not that with the most servers": {server(cluster, 7, 9), server(cluster, 1, 0), server(cluster, 1, 0)},
		"nor one of another name":        {server(cluster, 7, 0), server("other", 1, 9)},
		"new servers have no say":        {server(cluster, 7, 0), server(cluster, 0, 0), server(cluster, 0, 0)},
		"a tie goes by id":               {server(cluster, 7, 1), server(cluster, 8, 1)},
	} {
		for range 2 {
			require.EqualValues(t, 7, clusterID(cluster, nil, from), name)
			slices.Reverse(from)
		}
	}
}

// A catalog that was put back from a copy leaves two histories, of which neither contains the other.
func TestOfTwoBranchesTheLongerIsTheBase(t *testing.T) {
	short := newWorld(t, 2)
	long := *short
	short.do(catalog.NewEra())
	long.do(catalog.NewEra())
	long.create("t", 1, 2)

	from := []*arion.HoldingsResponse{short.holds(1, short.s), long.holds(2, long.s)}
	for range 2 {
		got, _, _ := Base(cluster, nil, from)
		require.Equal(t, long.s.Snapshot(), got.Snapshot())
		slices.Reverse(from)
	}
}
