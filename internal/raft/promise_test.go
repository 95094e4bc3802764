package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const longElection = 100 * testTick

func TestLeaseIsNoLongerThanTheFollowersPromise(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.isolate(a.node)
		require.True(t, a.leased())
		time.Sleep(b.node.Lease() / 2)
		age, _ := a.LeaseAge(time.Now())
		require.InDelta(t, a.node.Lease()/2, age, float64(testTick), "it is renewed in time")
		c.await("another replica leads", func() bool { return b.leads() || d.leads() })
		require.True(t, a.leads())
		require.False(t, a.leased())
	}, func(o *Options) {
		if o.NodeID == 1 {
			o.ElectionTicks = int(longElection / testTick)
		}
	})
}

func TestRestartWithAShorterTimeoutKeepsTheLongerPromise(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.isolate(a.node)
		rebootBoth := func() {
			b.node.options.ElectionTicks, d.node.options.ElectionTicks = int(testElection/testTick), int(testElection/testTick)
			b, d = b.reboot(), d.reboot()
		}
		elected := func() bool { return b.leads() || d.leads() }
		rebootBoth()
		rebootBoth()
		require.True(t, a.leased())
		c.await("another replica leads", elected)
		require.False(t, a.leased())

		rebootBoth()
		require.Less(t, c.await("another replica leads", elected), longElection/2, "the longer promise has run out")
	}, func(o *Options) { o.ElectionTicks = int(longElection / testTick) })
}
