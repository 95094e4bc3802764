package rocks

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargestMemtablesAreFlushedUntilThereIsRoom(t *testing.T) {
	const unit = 256 << 10
	o := newOpener(t, DefaultConfig())
	var all []*store
	for _, size := range []int{unit, 4 * unit, 2 * unit, 0} {
		s := open(t, o, t.TempDir())
		incompressible(t, s, size)
		require.NoError(t, s.Apply(putsOf("k")))
		all = append(all, s)
	}
	for _, step := range []struct {
		limit   uint64
		flushed []int
	}{{9 * unit, nil}, {5 * unit, []int{1}}, {1, []int{0, 2}}} { // the last one is not worth a file
		var before []uint64
		for _, s := range all {
			before = append(before, s.activeBytes())
		}
		(&maintainer{limit: step.limit}).relieve(t.Context(), o)
		for i, s := range all {
			require.Equal(t, slices.Contains(step.flushed, i), s.activeBytes() < before[i], "database %d at the limit %d", i, step.limit)
		}
	}
}
