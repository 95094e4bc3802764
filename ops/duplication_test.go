package ops

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A switch goes by Whole. A parent that has not heard of its split must not make up for a silent shard.
func TestOverlapDoesNotHideASilentShard(t *testing.T) {
	const quarter = key.SlotCount / 4
	parent, child, third := key.Slots{To: 2 * quarter}, key.Slots{From: quarter, To: 2 * quarter}, key.Slots{From: 2 * quarter, To: 3 * quarter}
	require.False(t, SumDuplications([]Duplication{{Slots: parent}, {Slots: child}, {Slots: third}})[0].Whole)
}

// A switch of clusters loses writes unless each slot was reported, and every report says drained.
func TestDuplicationSummaryAgainstItsReports(t *testing.T) {
	r, whole := rand.New(rand.NewPCG(1, 1)), 0
	for range 1000 {
		reports := []Duplication{{ID: 2, Slots: key.AllSlots, BehindMS: 9999, Error: "of another duplication"}}
		covered, drained, behind := map[uint32]bool{}, true, int64(0)
		for range 1 + r.IntN(5) {
			parts := int32(2 << r.IntN(2))
			d := Duplication{ID: 1, Slots: key.PartitionSlots(r.Int32N(parts), parts), Drained: r.IntN(5) > 0, BehindMS: r.Int64N(100)}
			for slot := d.Slots.From; slot < d.Slots.To; slot += key.SlotCount / 4 {
				covered[slot] = true
			}
			reports, drained, behind = append(reports, d), drained && d.Drained, max(behind, d.BehindMS)
		}
		sum := SumDuplications(reports)[1]
		require.Equal(t, []any{drained, behind, ""}, []any{sum.Drained, sum.BehindMS, sum.Error})
		if sum.Whole {
			whole++
			require.Len(t, covered, 4, "%v", reports)
		}
	}
	require.Greater(t, whole, 50)
}

func TestDuplicationIsAsFarAsItsWorstShard(t *testing.T) {
	reports := []Duplication{
		{Slots: key.PartitionSlots(0, 2), State: DuplicationFollows, UntilMS: 900},
		{Slots: key.PartitionSlots(1, 2), State: DuplicationCopies, UntilMS: 100, Error: "refused"},
	}
	for range 2 {
		sum := SumDuplications(reports)[0]
		require.Equal(t, []any{DuplicationCopies, uint64(100), "refused"}, []any{sum.State, sum.UntilMS, sum.Error})
		slices.Reverse(reports)
	}
}

func TestFormerLeaderDoesNotSpeakForTheChildOfASplit(t *testing.T) {
	former, present := Duplication{Slots: key.AllSlots}, Duplication{Slots: key.PartitionSlots(0, 2)}
	for _, reports := range [][]Duplication{{former, present}, {present, former}} {
		require.False(t, SumDuplications(reports)[0].Whole, "%v", reports)
	}
}

func TestOneStoppedShardStopsTheDuplication(t *testing.T) {
	stopped := Duplication{Slots: key.PartitionSlots(0, 2), State: DuplicationStopped}
	copying := Duplication{Slots: key.PartitionSlots(1, 2), State: DuplicationCopies}
	for _, reports := range [][]Duplication{{stopped, copying}, {copying, stopped}} {
		require.Equal(t, DuplicationStopped, SumDuplications(reports)[0].State)
	}
}
