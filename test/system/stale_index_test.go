package system

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/cluster"
)

// Setting the clock back deletes the records that a wrong clock has expired. Earlier releases leave their entries.
func TestIndexAfterTheClockWasSetBack(t *testing.T) {
	t.Cleanup(func() { version.Level = release.Latest })
	for level, stale := range map[int32]int{release.ClockBackEntries.Level() - 1: 2, release.Latest: 0} {
		version.Level = level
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
			require.EqualValues(t, stale, count)
			s.shell("index verify users v")

			version.Level = release.Latest
			restart(0)
			time.Sleep(10 * time.Second) // for the servers to report their level
			s.shell("cluster finalize")
			time.Sleep(10 * time.Second)
			set("expired", `{"v":4}`, time.Second)
			time.Sleep(2 * time.Second)
			require.NoError(t, users.Wipe(t.Context(), client.Wipe{All: true}))
			out, _, status := c.Shell(t.Context(), strings.Fields("index verify users v -o json")...)
			require.Contains(t, out, fmt.Sprintf(`"stale":%d`, stale))
			require.Equal(t, min(stale, 1), status, out)
		})
	}
}
