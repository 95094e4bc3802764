package shard

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogContinuesOnlyCopiesThatItCanComplete(t *testing.T) {
	whole, truncated := LogEnd{Index: 9}, LogEnd{DataIndex: 5, Index: 9}
	require.ErrorContains(t, whole.Continues(0), "never received")
	require.NoError(t, whole.Continues(1))
	for applied, continues := range map[uint64]bool{0: false, 4: false, 5: true, 9: true, 10: false} {
		require.Equal(t, continues, truncated.Continues(applied) == nil, "applied index %d", applied)
	}
}
