package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

func TestOutcomesThatDoNotFitTheirUpdateAreRejected(t *testing.T) {
	c := &Call{Caller: new(execution), Op: load.MultiPut, Write: &kv.Update{Steps: []kv.Step{{Act: kv.ActPut}, {Act: kv.ActRemove}}}}
	deliver := func() error {
		c.Err = nil
		c.deliver()
		return c.Err
	}
	for _, c.Outcome.Steps = range [][]kv.StepOutcome{{}, {{}}, {{}, {}, {}}} {
		require.ErrorIs(t, deliver(), kv.ErrInvalid)
	}
	c.Outcome.Status = kv.Late
	require.ErrorIs(t, deliver(), kv.ErrTimeout)
}
