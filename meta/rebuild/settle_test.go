package rebuild

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
)

// Clients name a doubled table by an id from the same counter. A new table with that id would get their writes.
func TestIDsOfRoutesAreNotGivenOutAgain(t *testing.T) {
	w := newWorld(t, 1)
	w.create("t", 1, 1)
	before := w.s
	w.do(&catalog.DoublePartitions{Name: "t", Count: 8})
	merged := Merge(before, w.all(nil), Options{}).State
	require.Equal(t, w.s.Table(1).Routes, merged.Table(1).Routes)
	require.Greater(t, merged.Settings.NextTableID, merged.Table(1).Route().ID)
}

// Holdings come over the network, also to a meta server that is at work.
func TestNoHoldingsBreakAMerge(t *testing.T) {
	w := newWorld(t, 2)
	before := w.s
	w.create("t", 2, 1, 2)
	for _, part := range []func(*arion.HoldingsResponse) any{
		func(h *arion.HoldingsResponse) any { return h.Node },
		func(h *arion.HoldingsResponse) any { return h.Obeyed },
		func(h *arion.HoldingsResponse) any { return h.Tables[0] },
		func(h *arion.HoldingsResponse) any { return h.Replicas[1] },
		func(h *arion.HoldingsResponse) any { return h.Held[1] },
		func(h *arion.HoldingsResponse) any { return h.Held[1].Members[0] },
	} {
		for field := range reflect.TypeOf(part(w.holds(1, nil))).Elem().Fields() {
			for _, n := range []int64{-1, 0, 3, math.MaxInt32} {
				from := w.all(nil)
				if v := reflect.ValueOf(part(from[0])).Elem().FieldByIndex(field.Index); v.CanInt() {
					v.SetInt(n)
				} else {
					v.SetZero()
				}
				require.NotPanics(t, func() {
					Merge(before, from, Options{}).State.Snapshot()
					rebuild(from).State.Snapshot()
				}, "%s = %d", field.Name, n)
			}
		}
	}
}

// Two servers were told of a split at any two of its steps, and the copy of the catalog is of any earlier one.
func TestSplitSeenAtDifferentTimes(t *testing.T) {
	w := newWorld(t, 2)
	w.create("t", 1, 1, 2)
	states, told := []*catalog.State{w.s}, [][]*arion.HoldingsResponse{w.all(nil)}
	for _, c := range []catalog.Command{
		&catalog.SplitShard{TableID: 1}, &catalog.CutShard{TableID: 1}, &catalog.RetryCut{TableID: 1, Attempt: 1},
		&catalog.SpawnChild{TableID: 1, Attempt: 2, Replicas: []int64{1, 2}}, &catalog.ChildReady{TableID: 1},
	} {
		w.do(c)
		states, told = append(states, w.s), append(told, w.all(nil))
	}
	for i := range states {
		for j := range states {
			for copied := range max(i, j) + 1 {
				got := Merge(states[copied], []*arion.HoldingsResponse{told[i][0], told[j][1]}, Options{Lost: true}).State
				require.Equal(t, describe(states[max(i, j)]), describe(got), "servers at %d and %d, copy at %d", i, j, copied)
			}
		}
	}
}

// In a large cluster a server's last answer is from the last change that concerned it.
func TestRebuildFromServersThatHeardOnlyWhatConcernsThem(t *testing.T) {
	w := newWorld(t, 40)
	states, told := []*catalog.State{w.s}, w.all(nil)
	for _, c := range []catalog.Command{
		&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 2, Placement: [][]int64{{11, 13}, {14, 16}}},
		&catalog.TableReady{TableID: 1},
		&catalog.ReformShard{TableID: 1, Shard: 1, ReplicaID: 2, Number: catalog.DrawNumber()},
		&catalog.AddReplica{TableID: 1, NodeID: 18},
		&catalog.PromoteReplica{TableID: 1, ReplicaID: 3},
		&catalog.RemoveReplica{TableID: 1, ReplicaID: 1},
	} {
		w.do(c)
		states = append(states, w.s)
		for i, h := range told {
			if id := h.Node.NodeID; uint64(h.Obeyed.Version) < w.s.VersionFor(id) {
				told[i] = w.holds(id, nil)
			}
		}
	}
	require.Less(t, w.s.VersionFor(16), w.s.Version)
	for i, copied := range states {
		require.Equal(t, describe(w.s), describe(Merge(copied, told, Options{Lost: true}).State), "copy at %d", i)
	}
}

func TestBaseIsTheNewestCopyOfTheLargerCluster(t *testing.T) {
	w := newWorld(t, 3)
	old := w.s
	w.create("t", 2, 1, 2, 3)
	stranger, damaged := w.holds(3, nil), w.holds(3, w.s)
	stranger.Obeyed.ClusterID, damaged.Catalog = 1, damaged.Catalog[:20]
	from := []*arion.HoldingsResponse{stranger, w.holds(1, old), w.holds(2, w.s), damaged}
	for range 2 {
		newest, ours, notes := Base(cluster, nil, from)
		require.Equal(t, w.s.Snapshot(), newest.Snapshot())
		require.Len(t, ours, 3)
		require.ElementsMatch(t, []Kind{Foreign, Unreadable}, kinds(notes))
		slices.Reverse(from)
	}
}

// Each shard lies on a server of its own and no copy of the catalog is left, so the slots of missing
// servers are held by placeholders whose numbers are guessed.
func TestShardsOfLateServersTakeThePlaceOfPlaceholders(t *testing.T) {
	w := newWorld(t, 8)
	w.do(&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 8, ReplicaCount: 1, Placement: [][]int64{{1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}}})
	w.do(&catalog.TableReady{TableID: 1})
	for seed := range uint64(30) {
		from := w.all(nil)
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(from), reflect.Swapper(from))
		early := 1 + seed%4
		s := reformed(t, rebuild(from[:early]).State)
		for _, late := range from[early:] {
			var err error
			s, err = catalog.Restore(Merge(s, []*arion.HoldingsResponse{late}, Options{}).State.Snapshot())
			require.NoError(t, err, "seed %d", seed)
			shard := late.Replicas[0].Shard
			require.Equal(t, w.s.Shard(1, shard).Slots, s.Shard(1, shard).Slots, "seed %d", seed)
		}
		require.Equal(t, describe(w.s), describe(s), "seed %d", seed)
	}
}

// The lost metas may have given out ids of which only a missing server knows.
func TestIDsLeaveAGapAboveAllThatLiesOnDisks(t *testing.T) {
	w := newWorld(t, 1)
	w.create("t", 1, 1)
	from := w.all(nil)
	from[0].Held = append(from[0].Held, &arion.HeldReplica{TableID: 500}, &arion.HeldReplica{TableID: 1, TableNumber: w.s.Table(1).Number, ReplicaID: 700})
	for lost, gap := range map[bool]int{true: idGap, false: 0} {
		s := Merge(w.s, from, Options{Lost: lost}).State
		require.EqualValues(t, 501+gap, s.Settings.NextTableID)
		require.EqualValues(t, 701+gap, s.Shard(1, 0).NextReplicaID)
	}
}

// Clients of the table t-2 must not find the records of another under its name.
func TestNewNameOfATableIsNeverThatOfAnother(t *testing.T) {
	w := newWorld(t, 2)
	w.create("t-2", 1, 1)
	w.create("t", 1, 2)
	stopped := w.holds(2, nil)
	w.do(&catalog.DropTable{Name: "t"})
	w.create("t", 1, 1)
	s := rebuild([]*arion.HoldingsResponse{w.holds(1, nil), stopped}).State
	require.Equal(t, []string{"t-2", "t-2x", "t"}, []string{s.Table(1).Name, s.Table(2).Name, s.Table(3).Name})
}

// The parent waits for its child to have a leader. If the child is unknown, or another split has
// happened since, it would wait for ever, and its membership stay frozen.
func TestWhatIsLeftOfASplitAfterAMerge(t *testing.T) {
	child := func(from, to uint32) catalog.Shard {
		return catalog.Shard{Group: 2, Base: 1, Slots: key.Slots{From: from, To: to}}
	}
	for name, tc := range map[string]struct {
		end    uint32 // of the parent, as its server was told
		others []catalog.Shard
		want   string
	}{
		"no child yet":                   {key.SlotCount, nil, "at 8000, attempt 1, child 0"},
		"another server knows the child": {key.SlotCount, []catalog.Shard{child(0x8000, key.SlotCount)}, "at 8000, attempt 1, child 1"},
		"nobody knows the child":         {0x8000, nil, "none"},
		"it has split again":             {key.SlotCount, []catalog.Shard{child(0x8000, key.SlotCount), child(0x4000, 0x8000)}, "none"},
	} {
		parent := catalog.Shard{Group: 1, Slots: key.Slots{To: tc.end}, SplitAt: 0x8000, Attempt: 1}
		table := &catalog.Table{Shards: append([]catalog.Shard{parent}, tc.others...)}
		settleSlots(table)
		require.Equal(t, tc.want, splitText(&table.Shards[0]), name)
	}
}
