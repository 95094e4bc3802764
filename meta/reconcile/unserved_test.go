package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

func TestSlotsOfAStuckSplitAreReported(t *testing.T) {
	done := track.Replica{CaughtUp: true, EndSlot: atZero, SplitAttempt: 1, BaseReady: true}
	bare, behind := track.Replica{CaughtUp: true, EndSlot: atZero, SplitAttempt: 1}, track.Replica{CaughtUp: true, EndSlot: endOfZero}
	cut := &catalog.CutShard{TableID: 1}
	unserved := func(s *catalog.State, replicas ...track.Replica) string {
		return Unserved(s.Shard(1, 0), standing(s, 0, replicas...))
	}
	require.Empty(t, unserved(splitting(t), behind, behind, behind))
	require.Empty(t, unserved(splitting(t, cut), done, behind, behind), "the usual pause")
	require.Empty(t, unserved(splitting(t, cut), done, done, bare), "a majority is enough")
	require.Equal(t,
		"no shard serves slots 4000-7fff: 1 of 3 replicas have created the checkpoint for the new shard, in attempt 1",
		unserved(splitting(t, cut), done, bare, bare))
	require.Contains(t, unserved(splitting(t, cut, &catalog.RetryCut{TableID: 1, Attempt: 1}), bare, bare, bare), "attempt 2")
}
