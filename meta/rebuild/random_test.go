package rebuild

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// change takes a random step. Many are refused by the catalog, which is as good as none.
func (w *world) change(r *rand.Rand) {
	t := w.s.Tables()[r.IntN(len(w.s.Tables()))]
	shard, name := r.Int32N(int32(len(t.Shards))), fmt.Sprint("t", r.IntN(4))
	p := t.Shards[shard]
	var all []int64
	for _, replica := range p.Replicas {
		all = append(all, replica.ID)
	}
	leaving := all[r.IntN(len(all))]
	choices := [][]catalog.Command{
		{&catalog.RenameTable{OldName: t.Name, NewName: name}},
		{&catalog.DropTable{Name: name}},
		{&catalog.RecallTable{TableID: t.ID, NewName: name}, &catalog.TableReady{TableID: t.ID}},
		{&catalog.DoublePartitions{Name: t.Name, Count: 2 * t.PartitionCount}},
		{&catalog.AddReplica{TableID: t.ID, Shard: shard, NodeID: 1 + r.Int64N(6)}, &catalog.PromoteReplica{TableID: t.ID, Shard: shard, ReplicaID: p.NextReplicaID}},
		{&catalog.RetireReplica{TableID: t.ID, Shard: shard, ReplicaID: leaving}, &catalog.RemoveReplica{TableID: t.ID, Shard: shard, ReplicaID: leaving}},
		{&catalog.ReformShard{TableID: t.ID, Shard: shard, ReplicaID: leaving, Number: catalog.DrawNumber()}},
		{&catalog.SplitShard{TableID: t.ID, Shard: shard}, &catalog.CutShard{TableID: t.ID, Shard: shard}},
		{&catalog.SpawnChild{TableID: t.ID, Shard: shard, Attempt: 1, Replicas: all}, &catalog.ChildReady{TableID: t.ID, Shard: shard}},
		{catalog.NewEra()},
	}
	for _, c := range choices[r.IntN(len(choices))] {
		if w.try(c).Code != fault.OK {
			return
		}
	}
}

// afterRandomHistory returns a cluster whose shards lie on different servers, and the copy of its
// catalog from some moment on the way. For about half of the seeds there is no copy.
func afterRandomHistory(t *testing.T, r *rand.Rand) (w *world, kept *catalog.State) {
	w = newWorld(t, 6)
	w.create("t0", 1, 1, 3, 5)
	w.do(&catalog.CreateTable{Name: "t1", Number: catalog.DrawNumber(), PartitionCount: 16, ReplicaCount: 2, Placement: [][]int64{{1, 2}, {3, 4}, {5, 6}, {2, 3}}})
	w.do(&catalog.TableReady{TableID: 2})
	copied := r.IntN(80)
	for step := range 40 {
		if w.change(r); step == copied {
			kept = w.s
		}
	}
	return w, kept
}

func TestAnyHistoryIsRebuilt(t *testing.T) {
	for seed := range uint64(15) {
		w, kept := afterRandomHistory(t, rand.New(rand.NewPCG(seed, 0)))
		from := w.all(kept)
		old, _, _ := Base(cluster, nil, from)
		image := old.Snapshot()
		got := Merge(old, from, Options{Lost: true}).State
		require.Equal(t, describe(w.s), describe(got), "seed %d", seed)
		checkIDs(t, w.s, got)
		require.Equal(t, image, old.Snapshot(), "readers share the base")
		slices.Reverse(from)
		require.Equal(t, got.Snapshot(), Merge(old, from, Options{Lost: true}).State.Snapshot(), "the order of the answers matters")
	}
}

func TestServersMayComeInAnyOrderAfterAnyHistory(t *testing.T) {
	for seed := range uint64(15) {
		r := rand.New(rand.NewPCG(seed, 1))
		w, kept := afterRandomHistory(t, r)
		from, early := w.all(kept), 1+r.IntN(5)
		r.Shuffle(len(from), reflect.Swapper(from))
		now := &world{T: t, s: reformed(t, rebuild(from[:early]).State), index: 10}
		for i := early; i < len(from); i++ {
			now.do(&catalog.ReplaceCatalog{Index: now.s.Index, Catalog: string(Merge(now.s, from[i:i+1], Options{}).State.Snapshot())})
			w.checkHeld(now.s, from[:i+1], fmt.Sprint("seed ", seed))
			for _, h := range from {
				for _, held := range h.Held {
					require.False(t, now.s.Gone(held.TableID, held.TableNumber, held.Shard, held.ReplicaID), "seed %d: data is given up", seed)
				}
			}
		}
		require.Equal(t, describe(w.s), describe(now.s), "seed %d", seed)
	}
}
