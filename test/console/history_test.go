package console_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// The requests that a node has served stay in the charts after it has died.
func TestHistorySurvivesTheLeader(t *testing.T) {
	cluster.Virtual(t, oneMeta, func(t *testing.T, c *cluster.Cluster) {
		conn := cluster.Connect(t, c.Metas(), c.ClientOptions()...)
		a := admin.New(conn)
		_, err := a.CreateTable(t.Context(), "users", admin.CreateOptions{})
		require.NoError(t, err)
		require.NoError(t, a.WaitReady(t.Context(), "users"))
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		for range 60 {
			require.NoError(t, conn.Table("users").Set(t.Context(), []byte("ada"), nil, nil))
		}
		time.Sleep(75 * time.Second)
		asked := a.With(admin.Options{Timeout: 3 * time.Second})
		shards, err := asked.Shards(t.Context(), "users")
		require.NoError(t, err)
		for _, name := range c.Replicas() {
			if c.Addr(name) == shards[0].Leader {
				c.Stop(name)
			}
		}
		for _, of := range [][2]string{{"", ""}, {"users", ""}, {"", shards[0].Leader}} {
			_, points, err := asked.History(t.Context(), 15, of[0], of[1])
			require.NoError(t, err)
			busy := points[len(points)-2]
			require.InDelta(t, 1, busy.Writes, 0.01, "of %q: %+v", of, points)
			require.Positive(t, busy.WriteP99)
			require.Positive(t, busy.Disk)
			require.Empty(t, busy.Missing)
		}
	})
}

// After a stop of all replica servers the history has no points for the time before. Points with zeros
// would look like an outage, and the page could not say since when it has figures.
func TestHistoryBeginsAgainAfterAStopOfAll(t *testing.T) {
	cluster.Virtual(t, oneMeta, func(t *testing.T, c *cluster.Cluster) {
		time.Sleep(2 * time.Minute)
		for _, name := range c.Replicas() {
			c.Stop(name)
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		restarted := time.Now().Unix()
		for _, name := range c.Replicas() {
			c.Restart(name)
		}
		time.Sleep(90 * time.Second)
		asked := admin.New(c.Connect()).With(admin.Options{Timeout: 3 * time.Second})
		_, points, err := asked.History(t.Context(), 15, "", "")
		require.NoError(t, err)
		require.Len(t, points, 2)
		require.Equal(t, restarted, points[0].Time)
		require.Empty(t, points[0].Missing)
	})
}
