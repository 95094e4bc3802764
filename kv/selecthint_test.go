package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

func TestParameterStepsTravel(t *testing.T) {
	where, err := expr.ParseFilter("exists(seen[?])", "ada")
	require.NoError(t, err)
	q := &Select{Slots: key.AllSlots, Where: where}
	q.HideParameters()
	encoded, err := AppendQuery(nil, q)
	require.NoError(t, err)
	received, err := DecodeSelect(encoded)
	require.NoError(t, err)
	require.EqualValues(t, 0b10, received.ParameterSteps)
}
