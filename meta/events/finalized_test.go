package events

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestFinalizingIsNeverDatedTooEarly(t *testing.T) {
	finalized := catalog.Event{UnixMS: 1, Kind: kindSetting, Text: finalizedText + " 10"}
	other := []catalog.Event{{UnixMS: 2, Kind: kindSetting}}
	require.Zero(t, FinalizedMS(other))
	require.EqualValues(t, 1, FinalizedMS([]catalog.Event{finalized, other[0]}))
	require.EqualValues(t, 2, FinalizedMS(slices.Repeat(other, catalog.EventsPerKind)))
}
