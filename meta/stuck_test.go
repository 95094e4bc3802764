package meta

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	metaraft "github.com/arionkv/arion/meta/raft"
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
			return strings.Contains(text, "would skip log entry 12") && strings.Contains(text, "is nonsense") &&
				strings.Contains(text, "add `yes`")
		}, patience, 10*time.Millisecond)
		require.Contains(t, c.command(0, "shard.recover", "t", "yes"), "skips log entry 12")
		for _, n := range c.nodes {
			require.Eventually(t, func() bool {
				return n.lookup(func() bool {
					return len(n.held) == 1 && len(n.held[0].SkipEntries) == 1 && n.held[0].SkipEntries[0] == 12
				})
			}, patience, 10*time.Millisecond)
		}
	})
}

// heedless is a catalog that takes any command.
type heedless struct{ raft.Memory }

func (heedless) Apply(*raft.Command) error { return nil }

// commitNonsense appends an unreadable command to the log of a stopped meta server that is alone in its group.
func (c *cluster) commitNonsense(i int) {
	n, err := node.New(c.confs[i], c.deps())
	require.NoError(c.t, err)
	dir, err := RaftDir(c.confs[i].Node.Dir)
	require.NoError(c.t, err)
	host, err := openRaft(n, dir)
	require.NoError(c.t, err)
	defer func() { require.NoError(c.t, host.Close()) }()
	m, err := host.InMemory(metaraft.ShardID, 1, heedless{})
	require.NoError(c.t, err)
	g, err := host.Start(c.t.Context(), raft.Spec{ShardID: metaraft.ShardID, ReplicaID: 1, SnapshotEntries: 1 << 20}, m)
	require.NoError(c.t, err)
	require.Eventually(c.t, func() bool { return g.Barrier(c.t.Context()) == nil }, patience, time.Millisecond)
	require.NoError(c.t, wait.Callback(c.t.Context(), func(done func(error)) {
		require.NoError(c.t, g.Propose([]byte("nonsense"), func(_ any, err error) { done(err) }))
	}))
}

// A command that no meta server can read stops them all, and ends none. One of them goes on alone with the catalog as it was.
func TestStuckMetas(t *testing.T) {
	withCluster(t, 1, 1, func(t *testing.T, c *cluster) {
		c.leader()
		_, id := c.create(0, "t", 1, 1, true)
		c.stop(0, c.metas[0])
		c.commitNonsense(0)
		c.start(0)
		group := c.metas[0].group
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
				return strings.Contains(text, "refused: no replica is running") &&
					strings.HasPrefix(text, "error: ") == (len(yes) == 2)
			}, patience, 10*time.Millisecond)
		}
	})
}
