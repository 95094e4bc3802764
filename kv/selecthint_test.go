package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

func TestParameterStepsTravelFromTheirLevelOn(t *testing.T) {
	where, err := expr.ParseFilter("exists(seen[?])", "ada")
	require.NoError(t, err)
	first := release.HiddenParameters.Level()
	for level, want := range map[int32]expr.StepSet{first - 1: 0, first: 0b10} {
		q := &Select{Slots: key.AllSlots, Where: where}
		q.HideParameters(level)
		encoded, err := AppendQuery(nil, q)
		require.NoError(t, err)
		received, err := DecodeSelect(encoded)
		require.NoError(t, err)
		require.Equal(t, want, received.ParameterSteps)
	}
}
