package system

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// Doubling gives a table a second id, which must not hide its replicas.
func TestDiskOfEachReplicaIsShownAfterDoubling(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Replicas: 1, Log: quiet()})
		r, node := newRig(t, c), c.Addr(server)
		dir, _ := c.AddDisk(server, "new")
		r.refused("last disk", "node", "remove_disk", node, "data", "--dry-run")
		r.refused("no disk", "node", "move_to_disk", node, "t.1", "new", "--dry-run")
		r.refused("is not waiting", "node", "replace", node, "--dry-run")
		r.shell("table", "double", "t")
		time.Sleep(time.Minute)
		r.shell("node", "add_disk", node, "new:"+dir)
		r.shell("node", "move_to_disk", node, "t.1", "new", "--dry-run")
		r.shell("node", "move_to_disk", node, "t.1", "new")
		moved, err := r.admin.Shard(t.Context(), "t.1")
		require.NoError(t, err)
		replicas, err := r.admin.DiskReplicas(t.Context(), node)
		require.NoError(t, err)
		require.Len(t, replicas, 4)
		require.Contains(t, replicas, admin.DiskReplica{Node: node, Disk: "new", Shard: moved.Name})
	})
}
