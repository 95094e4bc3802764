package catalog

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// The model is a list of the shard that owns each slot of 256.
func TestPartitionsStayWithTheirRecordsThroughSplitsAndDoublings(t *testing.T) {
	r, s := rand.New(rand.NewPCG(1, 1)), after(t, withNodes(t, 1), tableOn("t", []int64{1}), &TableReady{1})
	var owner [256]int32
	for step := 1; step < 120; step++ {
		if step%20 == 0 {
			s = after(t, s, &DoublePartitions{"t", 2 * s.Table(1).PartitionCount})
		}
		count, child := s.Table(1).PartitionCount, int32(len(s.Table(1).Shards))
		at := (1 + r.Int32N(count-1)) * (256 / count)
		parent := owner[at]
		split := &SplitShard{TableID: 1, Shard: parent, At: at << 8}
		if owner[at-1] != parent {
			refused(t, s, split, fault.Invalid)
			continue
		}
		s = after(t, s, split, &CutShard{1, parent}, &SpawnChild{1, parent, 1, []int64{1}}, &ChildReady{1, parent})
		for ; at < 256 && owner[at] == parent; at++ {
			owner[at] = child
		}
		var got [256]int32
		shards := s.Table(1).ByPartition()
		for i := range got {
			got[i] = shards[key.PartitionAt(uint16(i<<8), count)]
		}
		require.Equal(t, owner, got, "step %d", step)
		require.Equal(t, s.Table(1).Number+int64(child), s.Shard(1, child).Group)
	}
}

func TestChildNeedsAMajorityOfBases(t *testing.T) {
	ids := []int64{1, 2, 3, 4, 5}
	for voters := 1; voters <= len(ids); voters++ {
		s := after(t, withNodes(t, 5), tableOn("t", ids[:voters]), &TableReady{1}, &SplitShard{TableID: 1}, &CutShard{TableID: 1})
		refused(t, s, &SpawnChild{1, 0, 1, ids[:voters/2]}, fault.NoMajority)
		after(t, s, &SpawnChild{1, 0, 1, ids[:voters/2+1]})
	}
}

func TestCutWaitsForAChangeOfMembers(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1}), &TableReady{1}, &SplitShard{TableID: 1}, &AddReplica{TableID: 1, NodeID: 2})
	refused(t, s, &CutShard{TableID: 1}, fault.WrongState)
	after(t, s, &PromoteReplica{1, 0, 2}, &CutShard{TableID: 1})
}

func TestOnlyTablesOfRecordsAreDoubled(t *testing.T) {
	for model, want := range map[string]fault.Code{"records": fault.OK, "bins": fault.Invalid, "ordered": fault.Invalid} {
		create := tableOn("t", []int64{1})
		create.Envs = map[string]string{setting.ModelName: model}
		_, r := after(t, withNodes(t, 1), create, &TableReady{1}).Apply(9, &DoublePartitions{"t", 16})
		require.Equal(t, want, r.Code, model)
	}
}

// The table of steps in split_commands.go, with every command tried at every step. A second leader
// of the metas may repeat or outrun the first one's commands.
func TestEachStepOfASplitAllowsOnlyTheNext(t *testing.T) {
	all := map[string]Command{
		"split":       &SplitShard{TableID: 1},
		"cancel":      &CancelSplit{1, 0},
		"cut":         &CutShard{1, 0},
		"retry 1":     &RetryCut{1, 0, 1},
		"spawn 1":     &SpawnChild{1, 0, 1, []int64{1}},
		"retry 2":     &RetryCut{1, 0, 2},
		"spawn 2":     &SpawnChild{1, 0, 2, []int64{1}},
		"ready":       &ChildReady{1, 0},
		"split child": &SplitShard{TableID: 1, Shard: 1},
		"add":         &AddReplica{TableID: 1, NodeID: 2},
		"drop":        &DropTable{Name: "t"},
	}
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1}), &TableReady{1})
	for _, step := range []struct {
		taken  string
		allows []string
	}{
		{"split", []string{"cancel", "cut", "add"}},
		{"cut", []string{"retry 1", "spawn 1"}},
		{"retry 1", []string{"retry 2", "spawn 2"}},
		{"spawn 2", []string{"ready"}},
		{"ready", []string{"split", "split child", "add", "drop"}},
	} {
		s = after(t, s, all[step.taken])
		for name, c := range all {
			_, r := s.Apply(s.Index+1, c)
			require.Equal(t, slices.Contains(step.allows, name), r.Code == fault.OK, "%s after %s", name, step.taken)
		}
	}
}

// Children are numbered in the order in which they are spawned, not in that of their parents.
func TestSplitsOfTwoShardsOverlap(t *testing.T) {
	s := after(t, inTheMiddleOfASplit(t), &SplitShard{TableID: 1, Shard: 1}, &CutShard{1, 1},
		&SpawnChild{1, 1, 1, []int64{2, 1}}, &SpawnChild{1, 0, 1, []int64{1, 2}}, &ChildReady{1, 0})

	table := s.Table(1)
	require.True(t, table.Unborn(2))
	require.False(t, table.Unborn(3))
	require.Equal(t, key.Slots{From: 0xc000, To: key.SlotCount}, table.Shards[2].Slots)
	require.EqualValues(t, 3, table.Shards[2].Replicas[0].NodeID, "the first base is where the leader is wanted")
	checkInvariants(t, s)
}

// A shard of three partitions has its middle inside one of them.
func TestMiddleOfAShardIsRoundedToAPartition(t *testing.T) {
	create := tableOn("t", []int64{1}, []int64{1})
	create.FirstSlots = []uint32{0, 0xa000}
	s := after(t, withNodes(t, 1), create, &TableReady{1}, &SplitShard{TableID: 1, Shard: 1})
	require.EqualValues(t, 0xc000, s.Shard(1, 1).SplitAt)
}

// Clients with old routes still name the table by an earlier id.
func TestTableIsKnownByItsOwnIDAndItsLatestRoutes(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("t", []int64{1}), &TableReady{1})
	for range maxRoutes {
		s = after(t, s, &DoublePartitions{"t", 2 * s.Table(1).PartitionCount})
	}
	for id, known := range map[int32]bool{1: true, 2: false, 3: true, maxRoutes + 1: true, maxRoutes + 2: false} {
		require.Equal(t, known, s.Table(1).KnownAs(id), "id %d", id)
	}
}
