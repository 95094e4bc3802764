package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

func TestUpdateMayEndEarlyOnlyAtABoundaryBehindAnInvalidStep(t *testing.T) {
	steps := []kv.Step{{Act: kv.ActAppend}, {Act: kv.ActPut}, {Act: kv.ActBoundary}, {Act: kv.ActPut}}
	for n, want := range []bool{false, false, false, true} {
		require.Equal(t, want, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Invalid}, {}, {}}[:n]), n)
		require.False(t, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Unmet}, {}, {}}[:n]), n)
	}
}
