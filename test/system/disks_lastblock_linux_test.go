package system

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// Another program takes every block that becomes free, both on the meta server and on the replica server.
func TestWayOutOfCompletelyFullDisks(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	dirs := map[string]string{"meta1": volume(t, "meta"), server: volume(t, "replica")}
	change := func(name string, cfg *config.Config) {
		cfg.Node.Dir, cfg.Replica.DiskLowWater = filepath.Join(dirs[name], "node"), lowWater
	}
	c := cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Log: quiet(), Change: change})
	r := &smallRig{rig: newRig(t, c), dir: dirs[server]}
	fill := func() {
		for _, dir := range dirs {
			var err error
			for err == nil {
				err = os.WriteFile(filepath.Join(dir, rand.Text()), make([]byte, 8<<20), 0o600)
			}
			require.ErrorIs(t, err, syscall.ENOSPC)
		}
	}
	const stored = 2 << 20
	for n := range 8 {
		r.set(fmt.Sprint("large", n), 0, noise(stored/8))
	}
	r.Stop(server) // the engines write table files
	r.Restart(server)
	r.write(20, 10)

	fill()
	for _, name := range c.Names() {
		r.Stop(name)
		fill()
		r.Restart(name)
	}
	r.verify()

	fill()
	r.shell("table", "drop", "t", "-r", "1", "--yes")
	r.Eventually("the table's space is freed", func() error {
		if free := r.free(); free < stored/2 {
			return fmt.Errorf("%d bytes are free", free)
		}
		return nil
	})
}
