package bins

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCellsAreNumberedInZOrder(t *testing.T) {
	for c, want := range map[cell]uint64{{1, 0, 0}: 0o4, {0, 1, 0}: 0o2, {0, 0, 1}: 0o1, {0b10, 0b11, 0b01}: 0o63} {
		require.Equal(t, want, c.number(), c)
	}
	require.Zero(t, cellAt(vector{-1, -1, -1}, -1, leafLevel).number())
	require.EqualValues(t, regionMark-1, cellAt(vector{1, 1, 1}, 1, leafLevel).number(), "points stay below all regions")
}

// Each entry costs a write and each span a read. A cover that is much too large would be right, but a full scan.
func TestCoversAreFewOrderedAndTight(t *testing.T) {
	d := newDice(21)
	for range 200 {
		lng, lat, meters := d.around(180), d.around(60), math.Pow(10, 5*d.Float64())
		region := newPlace(shape("AeroCircle", "[[%d,%d],%v]", lng, lat, meters).data[geoHead:])
		far := newPlace(shape("Point", "[%d,%v]", lng, float64(lat)+(20*meters+100)/111_000).data[geoHead:])
		require.LessOrEqual(t, len(region.entries()), 8)
		require.LessOrEqual(t, len(region.spans()), 27)
		for asked, other := range map[*place]*place{region: far, far: region} {
			var bounds []uint64
			for _, s := range asked.spans() {
				from, to := bigEndian(s.Lower[:]), bigEndian(s.Upper[:])
				bounds = append(bounds, from, to+1)
				require.False(t, slices.ContainsFunc(other.entries(), func(n uint64) bool { return from <= n && n <= to }))
			}
			require.True(t, slices.IsSorted(bounds), "a query resumes behind its last entry")
		}
	}
}
