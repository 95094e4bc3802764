package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// The other runs are answered by the row cache and the memtables. Here the cache is off, and each truncation of
// the log flushes, so gets read the table files while those come and go.
func TestDirectGetsUnderFlushes(t *testing.T) {
	skip.IfShort(t)
	rng := seed.Rand(t)
	c := cluster.Start(t, cluster.Options{Change: func(_ string, cfg *config.Config) {
		cfg.Raft.SnapshotEntries = snapshotEntries
	}})
	skipWithoutDirectGets(t, c.Dir(c.Replicas()[0]))
	quick := cluster.Connect(t, c.Metas())
	v := View{System: c, Admin: admin.New(quick)}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	_, err := v.Admin.CreateTable(ctx, "direct", admin.CreateOptions{Partitions: 2, Envs: map[string]string{setting.Shards: "1", "replica.rocksdb_block_cache_enabled": "false"}})
	require.NoError(t, err)
	require.NoError(t, v.Admin.WaitReady(ctx, "direct"))
	load := NewLoad(rng.Uint64(), loaders/2, c.Metas(), quick.Table("direct"))
	volume := NewVolume(rng.Uint64(), quick.Table("direct"), 2, 16, NewMeter())

	running, stop := context.WithCancel(ctx)
	var loads sync.WaitGroup
	defer loads.Wait()
	defer stop()
	loads.Go(func() { load.Run(running) })
	loads.Go(func() { volume.Run(running) })
	sum := func(name string) float64 { return sumOfMetric(t, c, quick, "arion_engine_"+name) }
	for range 3 {
		for _, name := range []string{"flushed_bytes_total", "direct_gets_total"} {
			want := sum(name) + 500
			cluster.Eventually(t, patience, name, func() error {
				if n := sum(name); n < want {
					time.Sleep(100 * time.Millisecond) // the metrics are costly
					return fmt.Errorf("%v of %v", n, want)
				}
				return nil
			})
		}
	}
	stop()
	loads.Wait()
	require.NoError(t, volume.Finish(ctx))
	require.Positive(t, sum("direct_get_checks_total"))
	require.Zero(t, sum("direct_get_mismatches_total"))
	t.Logf("%v direct gets, %v of them compared", sum("direct_gets_total"), sum("direct_get_checks_total"))

	for _, name := range c.Replicas() {
		c.Stop(name)
		c.Config(name).Replica.DirectGets = false
		c.Restart(name)
	}
	require.NoError(t, v.Admin.WaitReady(ctx, "direct"))
	require.NoError(t, volume.Finish(ctx))
	require.NoError(t, load.Finish(ctx))
	require.Zero(t, sum("direct_gets_total"), "they are switched off")
	violations, _ := volume.Violations()
	require.Empty(t, violations)
	judge(t, load, v)
}

func sumOfMetric(t *testing.T, c *cluster.Cluster, by *client.Client, metric string) (sum float64) {
	for _, name := range c.Replicas() {
		set := metricsOf(t, by, c.Addr(name))
		require.True(t, set.Has(metric), metric)
		sum += set.Sum(metric)
	}
	return sum
}

func skipWithoutDirectGets(t *testing.T, dir string) {
	f, err := os.Create(filepath.Join(dir, "probe"))
	require.NoError(t, err)
	_, err = unix.Preadv2(int(f.Fd()), [][]byte{{0}}, 0, unix.RWF_NOWAIT)
	require.NoError(t, errors.Join(f.Close(), os.Remove(f.Name())))
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOSYS) {
		t.Skip("this file system cannot tell what is in the page cache")
	}
}
