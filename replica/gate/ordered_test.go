package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

func TestUpdateMayEndEarlyOnlyAtABoundaryBehindAnInvalidStep(t *testing.T) {
	steps := []kv.Step{{Act: kv.ActAppend}, {Act: kv.ActPut}, {Act: kv.ActBoundary}, {Act: kv.ActPut}}
	for n, want := range []bool{false, false, false, true} {
		require.Equal(t, want, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Invalid}, {}, {}}[:n]), n)
		require.False(t, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Unmet}, {}, {}}[:n]), n)
	}
}

func TestOutcomesThatDoNotFitTheirUpdateAreRejected(t *testing.T) {
	c := &Call{Op: load.MultiPut, Write: &kv.Update{Steps: []kv.Step{{Act: kv.ActPut}, {Act: kv.ActRemove}}}}
	for _, c.Outcome.Steps = range [][]kv.StepOutcome{{}, {{}}, {{}, {}, {}}} {
		require.ErrorIs(t, c.deliver(nil, nil), kv.ErrInvalid)
	}
	c.Outcome.Status = kv.Late
	require.ErrorIs(t, c.deliver(nil, nil), kv.ErrTimeout)
}
