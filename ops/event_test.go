package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLastMoveReadsStoredEvents(t *testing.T) {
	events := []Event{
		{UnixMS: 5, Subject: "c", Text: "took over from a as leader of users.0"}, // after the removal
		{UnixMS: 4, Subject: "users", Text: "shard users.1: removed the replica on a"},
		{UnixMS: 3, Subject: "c", Text: "took over from b as leader of users.1"},
		{UnixMS: 2, Subject: "b", Text: "took over from a as leader of shop.0, users.1"},
	}
	require.EqualValues(t, 2, LastMoveMS(events, "users"))
	require.EqualValues(t, 2, LastMoveMS(events, ""))
	require.Zero(t, LastMoveMS(events, "shop"))
}
