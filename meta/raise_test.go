package meta

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/test/skip"
)

func TestOldClusterAcceptsChangesOnlyAfterItsLastOldNodeHasStopped(t *testing.T) {
	skip.IfShort(t)
	version.Level = release.Minimum - 1
	t.Cleanup(func() { version.Level = release.Latest })
	withCluster(t, 3, 1, func(t *testing.T, c *cluster) {
		c.leader()
		time.Sleep(time.Minute)
		version.Level = release.Latest
		for i, s := range c.metas {
			c.stop(i, s)
			c.start(i)
		}
		time.Sleep(time.Minute)

		leader, old := c.metas[c.leader()], c.nodes[0]
		require.EqualValues(t, release.Minimum-1, leader.group.State().Settings.ReleaseLevel)
		_, err := leader.group.Propose(t.Context(), &catalog.SetLevel{Level: catalog.LevelSteady})
		require.ErrorIs(t, err, metaraft.ErrBelowMinimum)
		change := func() error {
			_, err := leader.dispatcher.SetLevel(t.Context(), catalog.LevelSteady)
			return err
		}
		require.Equal(t, fault.WrongState, fault.Of(change()))
		require.ErrorContains(t, change(), old.endpoint.RPCAddress+" runs an older build")
		overdue := leader.tasks.Overdue()
		require.Len(t, overdue, 1, "doctor reports it")
		require.Contains(t, overdue[0].LastError, old.endpoint.RPCAddress+" runs an older build")

		old.close()
		time.Sleep(time.Minute)
		require.EqualValues(t, release.Minimum, leader.group.State().Settings.ReleaseLevel)
		require.NoError(t, change())
		require.Empty(t, leader.dispatcher.RaiseObstacle())
		time.Sleep(6 * time.Minute)
		require.Empty(t, leader.tasks.Overdue())
	})
}
