package chaos

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var quietFlag = flag.Bool("chaos.quiet", false, "nothing else runs on this machine")

// The other tests give their clients long timeouts. Here client and servers have the timeouts that users get, and no
// call may fail when the server of a leader dies or stops answering.
func TestFailoverWithDefaults(t *testing.T) {
	skip.IfShort(t)
	if !*quietFlag {
		t.Skip("its deadlines need a quiet machine; run it with make test-full PART=failover")
	}
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "frozen": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 3})
			f := newFailover(t, p)
			user, err := client.Open(t.Context(), p.Metas())
			require.NoError(t, err)
			t.Cleanup(func() { user.Close() })

			awaitProgress := countOnEveryShard(t, user.Table("failover"))
			awaitProgress()
			victim, _ := f.pick()
			require.NoError(t, p.Signal(victim, signal))
			awaitProgress()
			require.NoError(t, p.Kill(victim))
			require.NoError(t, p.Restart(victim))
			awaitProgress()
		})
	}
}

// countOnEveryShard increments and reads a counter on each shard until the test ends. A failed call or a wrong sum
// fails the test. The function that it returns waits until every counter has advanced.
func countOnEveryShard(t *testing.T, table *client.Table) (awaitProgress func()) {
	const steps, pause = 50, 5 * time.Millisecond
	var sums [failoverPartitions]atomic.Int64
	var callers sync.WaitGroup
	t.Cleanup(callers.Wait)
	for shard := range int32(failoverPartitions) {
		callers.Go(func() {
			for t.Context().Err() == nil && !t.Failed() {
				assert.NoError(t, countTo(table, hashIn(shard), sums[shard].Add(1)))
				time.Sleep(pause)
			}
		})
	}
	return func() {
		for shard := range sums {
			want := sums[shard].Load() + steps
			cluster.Eventually(t, patience, "increments", func() error {
				if sums[shard].Load() < want && !t.Failed() {
					return fmt.Errorf("the counter of shard %d stands still", shard)
				}
				return nil
			})
		}
	}
}

// countTo increments a counter once, and reads it back.
func countTo(table *client.Table, hashKey []byte, want int64) error {
	ctx := context.Background() // without a deadline, so that the client's timeouts apply
	sum, err := table.Incr(ctx, hashKey, nil, 1)
	if err != nil {
		return err
	}
	stored, err := table.Get(ctx, hashKey, nil)
	if err != nil {
		return err
	}
	if sum != want || string(stored) != strconv.FormatInt(want, 10) {
		return fmt.Errorf("increment %d returned %d, and stored %s", want, sum, stored)
	}
	return nil
}
