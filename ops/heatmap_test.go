package ops

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeatHasThePresentMinute(t *testing.T) {
	for _, minutes := range []int64{1, 60, 120, 121, 1440, 10080} {
		for now := int64(30_000_000); now < 30_000_100; now++ {
			h := NewHeat("t", now, minutes, 1)
			require.LessOrEqual(t, len(h.Reads[0]), heatColumns)
			h.Add(now, HeatRanges-1, 1, 2)
			h.Add(now-minutes, 0, 10, 10)
			h.Add(now+h.Step, 0, 10, 10)
			require.EqualValues(t, 3, h.Requests(), "%d minutes up to %d", minutes, now)
		}
	}
}

func TestHeatOfServersAMinuteApart(t *testing.T) {
	here, there := NewHeat("t", 1000, 3, HeatRanges), NewHeat("t", 1001, 3, HeatRanges)
	here.Add(1000, 5, 1, 0)
	there.Add(999, 5, 2, 0)
	there.Add(1000, 5, 4, 0)
	there.Add(1001, 5, 8, 0)
	here.Merge(there)
	require.Equal(t, []float64{0, 2, 5}, here.Reads[5])
}

func TestHeatOfAnotherShapeIsLeftOut(t *testing.T) {
	row := [][]float64{{1, 1, 1}}
	for name, other := range map[string]*Heat{
		"another step":   {First: 998, Step: 2, Reads: row, Writes: row},
		"more rows":      {First: 998, Step: 1, Reads: slices.Repeat(row, 2), Writes: slices.Repeat(row, 2)},
		"no writes":      {First: 998, Step: 1, Reads: row},
		"the far future": {First: math.MaxInt64, Step: 1, Reads: row, Writes: row},
	} {
		h := NewHeat("t", 1000, 3, 1)
		h.Merge(other)
		require.Zero(t, h.Requests(), name)
	}
}

// With several minutes to a column, servers whose clocks differ must still agree on where columns
// begin. Then merging their maps equals counting all requests in one.
func TestMergedHeatEqualsOneCount(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 4))
	for _, minutes := range []int64{121, 500, 1440, 10080} {
		now := 30_000_000 + random.Int64N(100)
		want, merged := NewHeat("t", now, minutes, HeatRanges), NewHeat("t", now, minutes, HeatRanges)
		for ahead := range int64(5) {
			server := NewHeat("t", now+ahead, minutes, HeatRanges)
			for range 100 {
				minute, slots := now-random.Int64N(minutes/2), random.IntN(HeatRanges)
				server.Add(minute, slots, 1, 2)
				want.Add(minute, slots, 1, 2)
			}
			merged.Merge(server)
		}
		require.EqualValues(t, 1500, merged.Requests(), "%d minutes", minutes)
		require.Equal(t, want, merged, "%d minutes", minutes)
	}
}
