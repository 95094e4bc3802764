package cluster

import (
	"io/fs"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/skip"
)

// copyDirectory copies the directory of a server at one instant. putBack needs the server to be stopped.
func copyDirectory(t *testing.T, c *Cluster, name string) (putBack func()) {
	synctest.Wait()
	var dirs []string
	files := map[string][]byte{}
	require.NoError(t, fsys.WalkDir(c.Dir(name), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			dirs = append(dirs, path)
			return nil
		}
		files[path], err = fsys.ReadFile(path)
		return err
	}))
	return func() {
		c.Wipe(name)
		for _, dir := range dirs {
			require.NoError(t, fsys.MkdirAll(dir, 0o700))
		}
		for path, content := range files {
			require.NoError(t, fsys.WriteFile(path, content, 0o600))
		}
	}
}

// A server is copied after its last SYNC, acknowledges a write and stops. The copy returns while the only other
// server with that write is away, and must not form a majority with the third.
func TestCopyFromJustBeforeAStopIsRecognised(t *testing.T) {
	skip.IfShort(t)
	const copied, knows, lags = "replica1", "replica2", "replica3"
	for name, stop := range map[string]func(*Cluster){
		"the meta servers run on": func(c *Cluster) { c.Stop(copied) },
		"they lose power at once": func(c *Cluster) {
			c.Stop(copied)
			c.PowerOff(c.MetaNames()...)
			for _, meta := range c.MetaNames() {
				c.Restart(meta)
			}
		},
		// One of the three leads, so that the server stops during an election.
		"meta1 has just failed": stopWithout("meta1", copied),
		"meta2 has just failed": stopWithout("meta2", copied),
		"meta3 has just failed": stopWithout("meta3", copied),
	} {
		t.Run(name, func(t *testing.T) {
			var syncs atomic.Int64
			o := Options{Metas: 3, Log: quiet(), Deps: func(name string, deps *replica.Deps) {
				if name == copied {
					deps.Env.Network = syncCounter{deps.Env.Network, &syncs}
				}
			}}
			Virtual(t, o, func(t *testing.T, c *Cluster) {
				mustShell(t, c, "create", "t")
				table := c.Connect().Table("t")
				c.Stop(lags)
				time.Sleep(5 * time.Second) // for leaders to move
				write(t, c, table, 0, 10)
				before := syncs.Load()
				require.Eventually(t, func() bool { return syncs.Load() > before }, time.Minute, time.Millisecond)
				putBack := copyDirectory(t, c, copied)
				write(t, c, table, 10, 11)
				stop(c)
				c.Kill(knows)

				putBack()
				c.Restart(copied)
				c.Restart(lags)
				time.Sleep(20 * time.Second) // for the two to elect a leader, if they can
				said, _, _ := c.Shell(t.Context(), "doctor")
				c.Restart(knows)
				verify(t, c, table, 11)
				require.Contains(t, said, "older copy")
			})
		})
	}
}

func stopWithout(meta, server string) func(*Cluster) {
	return func(c *Cluster) {
		c.Kill(meta)
		c.Stop(server)
	}
}

// The position that a server reports at its stop is durable, even if its log is synced only at intervals.
func TestCopyFromAfterAStopIsAccepted(t *testing.T) {
	const server = "replica1"
	o := Options{Log: quiet(), Change: func(_ string, cfg *config.Config) { cfg.Raft.SyncInterval = 10 * time.Second }}
	Virtual(t, o, func(t *testing.T, c *Cluster) {
		mustShell(t, c, "create", "t")
		table := c.Connect().Table("t")
		write(t, c, table, 0, 10)
		c.Stop(server)
		c.PowerOff(server)
		putBack := copyDirectory(t, c, server)
		putBack()
		c.Kill("replica2") // so that nothing can be read without the copy
		c.Restart(server)
		write(t, c, table, 10, 20)
		verify(t, c, table, 20)
	})
}
