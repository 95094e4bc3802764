package upkeep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/shard"
)

func TestForgottenChangesAreCompactedOnlyAfterTheirLimitsMayHaveChanged(t *testing.T) {
	var none, forgotten shard.Contents
	forgotten.Forgotten.Bytes = 20 << 20
	day, hour := feedLimits{keep: 24 * time.Hour}, feedLimits{keep: time.Hour}
	opened := time.Unix(1e9, 0)
	later := opened.Add(feedShrinks)

	var m remains
	require.False(t, m.due(none, day, opened), "nothing is forgotten")
	require.True(t, m.due(forgotten, day, opened.Add(time.Second)), "the feed was shortened before the first look")
	require.False(t, m.due(forgotten, day, later), "steady trimming is left to the engine")
	require.True(t, m.due(forgotten, hour, later), "the feed is shortened")
	require.False(t, m.due(forgotten, hour, later.Add(feedShrinks)))
}
