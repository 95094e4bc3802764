package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLeaderKnowsTheSpaceOfTheFollowersThatAnswer(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		await := func(what string, worst, majority Space) {
			c.await(what, func() bool { return a.WorstSpace() == worst && a.MajoritySpace() == majority })
		}
		c.awaitSleep()
		d.SetSpace(SpaceSpent)
		await("a sleeping leader hears of a full disk", SpaceSpent, SpaceAmple)
		b.SetSpace(SpaceLow)
		await("the better follower counts for the majority", SpaceSpent, SpaceLow)
		d.stop()
		time.Sleep(4 * testElection) // in virtual time
		require.Equal(t, SpaceSpent, a.WorstSpace(), "a follower that pauses has gained no space")
		await("a dead follower holds nothing up", SpaceLow, SpaceLow)
		a.SetSpace(SpaceFull)
		await("the leader always counts", SpaceFull, SpaceFull)
	})
}
