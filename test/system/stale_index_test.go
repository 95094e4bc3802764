package system

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

// Setting the clock back deletes the records that a wrong clock has expired.
func TestIndexAfterTheClockWasSetBack(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Replicas: 1, Log: quiet()}, func(t *testing.T, c *cluster.Cluster) {
		s, users := scene{Cluster: c, t: t}, c.Connect().Table("users")
		restart := func(ahead time.Duration) {
			for _, name := range c.Names() {
				c.Stop(name)
				require.NoError(t, c.SetClock(name, ahead))
			}
			for _, name := range c.Names() {
				c.Restart(name)
			}
			c.WaitReady()
		}
		set := func(name, value string, ttl time.Duration) {
			require.NoError(t, users.SetTTL(t.Context(), []byte(name), nil, []byte(value), ttl))
		}
		s.shell("table create users -r 1 --partitions 2 --shards 1")
		s.shell("index create users v v")
		set("deleted", `{"v":1}`, 30*time.Minute)
		set("replaced", `{"v":1}`, 30*time.Minute)
		restart(time.Hour)
		set("replaced", `{"v":2}`, 0)
		restart(0)
		set("other", `{"v":3}`, 0) // waits for a leader
		s.shell("remote_command -t replica-server replica.set-clock-back all yes")

		found, err := users.Query(t.Context(), client.Query{Where: "v = 1"})
		require.NoError(t, err)
		require.Empty(t, found.Records)
		count, err := users.QueryCount(t.Context(), client.Query{Where: "v = 1"})
		require.NoError(t, err)
		require.Zero(t, count)
		s.shell("index verify users v")

		set("expired", `{"v":4}`, time.Second)
		time.Sleep(2 * time.Second)
		require.NoError(t, users.Wipe(t.Context(), client.Wipe{All: true}))
		out, _, status := c.Shell(t.Context(), strings.Fields("index verify users v -o json")...)
		require.Contains(t, out, `"stale":0`)
		require.Zero(t, status, out)
	})
}
