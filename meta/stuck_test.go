package meta

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/meta/catalog"
)

// Replicas that have stopped in front of an entry go on behind it once an operator says so, who is told what it is.
func TestStuckPartition(t *testing.T) {
	withCluster(t, 1, 3, func(t *testing.T, c *cluster) {
		c.leader()
		_, id := c.create(0, "t", 1, 3, true)
		for _, n := range c.nodes {
			require.Eventually(t, func() bool { return n.lookup(func() bool { return len(n.held) == 1 }) }, patience, time.Millisecond)
			n.set(func() {
				n.instead = map[int32]*arion.ReplicaReport{0: {TableID: id, ReplicaID: n.held[0].ReplicaID, Group: n.held[0].Group, TableNumber: n.held[0].TableNumber,
					State: arion.ReplicaState_FAILED, Error: "log entry 12 is nonsense", StuckIndex: 12, AppliedIndex: 11}}
			})
		}
		require.Eventually(t, func() bool {
			text := c.command(0, "shard.recover", "t")
			return strings.Contains(text, "behind entry 12") && strings.Contains(text, "is nonsense") && strings.Contains(text, "add `yes`")
		}, patience, 10*time.Millisecond)
		require.Contains(t, c.command(0, "shard.recover", "t", "yes"), "goes on behind entry 12")
		for _, n := range c.nodes {
			require.Eventually(t, func() bool {
				return n.lookup(func() bool {
					return len(n.held) == 1 && len(n.held[0].SkipEntries) == 1 && n.held[0].SkipEntries[0] == 12
				})
			}, patience, 10*time.Millisecond)
		}
	})
}

// A command that no meta server can apply stops them all, and ends none. One of them goes on alone with the catalog as it was.
func TestStuckMetas(t *testing.T) {
	withCluster(t, 1, 1, func(t *testing.T, c *cluster) {
		c.leader()
		_, id := c.create(0, "t", 1, 1, true)
		group := c.metas[0].group
		_, err := group.Propose(t.Context(), &catalog.RaiseRelease{Level: version.Level + 1})
		require.Error(t, err)
		require.Eventually(t, func() bool { return group.Failure() != nil }, patience, time.Millisecond)
		require.ErrorContains(t, c.metas[0].Ready(), "meta recover")
		require.NotNil(t, group.State().Table(id))
		c.stop(0, c.metas[0])

		s, err := Recover(context.Background(), c.confs[0], c.deps(), true)
		require.NoError(t, err)
		require.NotNil(t, s.State.Table(id))
		c.start(0)
		c.leader()
		got, _ := c.create(0, "u", 1, 1, true)
		require.Equal(t, code.OK, got)
		require.Equal(t, catalog.StatusAvailable, c.metas[0].group.State().Table(id).Status)
	})
}

// What was ordered and could not be done for any shard is a failure.
func TestNothingRecovered(t *testing.T) {
	withCluster(t, 1, 1, func(t *testing.T, c *cluster) {
		c.leader()
		_, _ = c.create(0, "t", 1, 1, true)
		c.nodes[0].close()
		for _, yes := range [][]string{{"all"}, {"all", "yes"}} {
			require.Eventually(t, func() bool {
				text := c.command(0, "shard.recover", yes...)
				return strings.Contains(text, "refused: no replica is at work") && strings.HasPrefix(text, "error: ") == (len(yes) == 2)
			}, patience, 10*time.Millisecond)
		}
	})
}
