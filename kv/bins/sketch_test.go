package bins

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// The standard error of HyperLogLog is 1.04 over the root of the number of registers, also at the small
// counts at which simpler estimators are biased.
func TestEstimatesAtEveryScale(t *testing.T) {
	for _, index := range []int{6, 10, 14} {
		k, check := newSketch(index, 0), 1
		for n := 1; n <= 60_000; n++ {
			if k.raise(k.place(pack(n))); n == check {
				require.InDelta(t, n, k.count(), 0.5+3*1.04*float64(n)/math.Sqrt(float64(k.size())), "%d index bits", index)
				check *= 3
			}
		}
	}
}

func TestIntersectionsOfThreeSets(t *testing.T) {
	for _, minhash := range []int{0, 16} {
		of := func(from, to int) value { return sketchOf(t, 12, minhash, from, to) }
		for common, others := range map[int][]any{
			1000: list(of(0, 1000), of(0, 2000)),
			300:  list(of(400, 1400), of(700, 1700)),
			0:    list(of(0, 500), of(500, 1000)),
		} {
			_, got := do(t, of(0, 1000), OpHLLRead, 53, others)
			require.InDelta(t, common, got.integer(), 60, "%d minhash bits", minhash)
			require.GreaterOrEqual(t, got.integer(), int64(0))
		}
	}
}

func TestUnlikeSketchesAreCombinedByWhatTheyShare(t *testing.T) {
	base := sketchOf(t, 6, 8, 0, 10)
	for _, other := range []value{sketchOf(t, 6, 0, 5, 20), sketchOf(t, 6, 9, 5, 20), sketchOf(t, 7, 4, 5, 20)} {
		requireExamples(t, OpHLLRead, []example{{base, list(51, list(other)), sketchOf(t, 6, 0, 0, 20)}})
		requireExamples(t, OpHLLModify, []example{
			{base, list(2, list(other)), NotApplicable},
			{base, list(2, list(other), hllFold), sketchOf(t, 6, 0, 0, 20)},
		})
	}
	requireExamples(t, OpHLLRead, []example{
		{base, list(53, times(maxIntersected, sketchOf(t, 6, 0, 0, 10))), Parameter},
		{base, list(53, times(maxIntersected, sketchOf(t, 6, 9, 0, 10))), NotApplicable},
		{base, list(54, times(maxIntersected, base)), 1.0},
	})
	_, count := do(t, base, OpHLLRead, 52, list(sketchOf(t, 7, 8, 5, 20)))
	require.InDelta(t, 20, count.integer(), 3)
}

func TestAddingCountsChangedRegisters(t *testing.T) {
	k, changed := do(t, value{}, OpHLLModify, 1, list("a", "b", "a", bytesOf('a')), 16)
	requireValue(t, 3, changed)
	require.Equal(t, "\x00\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00", string(k.data[:sketchHead]), "flags, bits and no cached count")
	_, count := do(t, k, OpHLLModify, 3)
	requireValue(t, 3, count)
}
