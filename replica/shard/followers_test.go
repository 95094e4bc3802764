package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
)

// paceFor lets a leader that could commit 100 entries of 1 MB a second run for a minute, beside voters that apply
// so many entries a second. It returns the entries committed, and those that the fastest follower has yet to apply.
func paceFor(speeds ...uint64) (committed, lag uint64) {
	const entryBytes, offered = 1 << 20, 100
	var pace followerPace
	progress, now := raft.Progress{Committed: 1}, time.Now()
	for range speeds {
		progress.Followers = append(progress.Followers, raft.Follower{Voting: true, Applied: 1})
	}
	for range 60 {
		admitted := uint64(offered)
		if rate := pace.observe(now, progress, progress.Committed*entryBytes); rate > 0 {
			admitted = min(offered, rate/entryBytes)
		}
		progress.Committed, now = progress.Committed+admitted, now.Add(time.Second)
		lag = progress.Committed
		for i, speed := range speeds {
			f := &progress.Followers[i]
			f.Applied = min(f.Applied+speed, progress.Committed)
			lag = min(lag, progress.Committed-f.Applied)
		}
	}
	return progress.Committed - 1, lag
}

func TestLeaderKeepsToThePaceOfAMajority(t *testing.T) {
	committed, _ := paceFor(100, 10)
	require.EqualValues(t, 6000, committed, "the shard can do without one slow follower")

	for _, speeds := range [][]uint64{{20, 20}, {20, 0}, {20}, {20, 20, 20, 0}} {
		committed, lag := paceFor(speeds...)
		require.InDelta(t, 1200, committed, 300, "followers that apply %v", speeds)
		require.Less(t, lag, uint64(300), "followers that apply %v", speeds)
	}

	committed, _ = paceFor(0, 0)
	require.InDelta(t, 350, committed, 100, "writes go on slowly while apply hangs")
}

func TestFollowersThatDoNotTellTheirApplySlowNobody(t *testing.T) {
	silent := raft.Follower{Voting: true, Silence: time.Hour}
	require.EqualValues(t, 9, appliedByMajority(raft.Progress{Committed: 9, Followers: []raft.Follower{{Voting: true}, silent}}))
	require.EqualValues(t, 3, appliedByMajority(raft.Progress{Committed: 9, Followers: []raft.Follower{{Voting: true, Applied: 3}, silent, {Applied: 9}}}))
}
