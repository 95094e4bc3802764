package split

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// In virtual time, disks and processors cost nothing. What is left of the pause of a split is round
// trips and timers, and no step may wait for a tick, a heartbeat or the next regular report.
func TestSplitWaitsForNoTimer(t *testing.T) {
	skip.IfShort(t)
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		f := setUp(t, c, 1)
		keys := names("k", 8)
		f.put(keys...)
		var stop atomic.Bool
		var callers sync.WaitGroup
		longest := make([]time.Duration, len(keys))
		for i, k := range keys {
			callers.Go(func() {
				for ; !stop.Load(); time.Sleep(4 * time.Millisecond) {
					began := time.Now()
					assert.NoError(t, f.table.Set(f.ctx, []byte(k), []byte("s"), []byte("v")))
					longest[i] = max(longest[i], time.Since(began))
				}
			})
		}
		f.split()
		f.done(2)
		stop.Store(true)
		callers.Wait()
		t.Log("longest calls:", longest)
		for _, d := range longest {
			require.Less(t, d, 20*time.Millisecond)
		}
	})
}
