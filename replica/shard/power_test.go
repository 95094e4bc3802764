package shard

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/memdisk"
)

// newEngine does what the receipt of a snapshot does to a directory.
func newEngine(d *dataDir) error {
	name := d.fresh(dbPrefix)
	if err := fsys.Mkdir(d.path(name+tmpSuffix), 0o755); err != nil {
		return err
	}
	if err := durable.ReplaceFile(d.path(name+tmpSuffix+"/data"), []byte(name)); err != nil {
		return err
	}
	if err := d.complete(name); err != nil {
		return err
	}
	return d.setLive(name)
}

// The process is killed at each step of a change of engine. It starts again, and then the power fails.
func TestEngineSurvivesAKillFollowedByAPowerFailure(t *testing.T) {
	root := filepath.Join(t.TempDir(), "node")
	disk := memdisk.New(root, 1)
	defer fsys.Mount(root, disk)()
	dir, id := filepath.Join(root, "shards", "replica"), identity{TableID: 1, Group: 2, ReplicaID: 3}
	for try := range 600 {
		disk.Wipe()
		disk.Watch(nil)
		d, err := openDataDir(dir, id)
		require.NoError(t, err)
		require.NoError(t, newEngine(d))
		steps := try%20 + 1
		disk.Watch(func(string, error) {
			if steps--; steps == 0 {
				disk.Crash()
			}
		})
		require.NoError(t, newEngine(d))
		disk.Watch(nil)
		disk.Resume()
		d, err = openDataDir(dir, id)
		require.NoError(t, err)
		disk.PowerOff()
		disk.Resume()
		found, err := Inspect(dir)
		require.NoError(t, err, "the replica has gone")
		data, err := fsys.ReadFile(filepath.Join(found.Engine, "data"))
		require.NoError(t, err, "killed at step %d", try%20+1)
		require.Equal(t, d.live, string(data))
	}
}
