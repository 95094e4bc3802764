package chaos

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/tier"
)

var incrementsFlag = flag.Int64("chaos.increments", 0, "increments to make through kills, cuts and splits; 0 = none")

// Servers and client have their default settings. Each caller has a counter of its own, and so knows every sum.
func TestIncrementsAreExact(t *testing.T) {
	tier.Deep(t)
	tier.NeverRace(t, "drives other processes")
	if *incrementsFlag == 0 {
		t.Skip("its deadlines need a quiet machine; run it with make chaos")
	}
	const callers, deadline, interval = 256, 10 * time.Second, 10 * time.Millisecond
	rng, n := seed.Rand(t), cluster.StartHosts(t, cluster.ProcessOptions{Metas: 3, Replicas: 3})
	c := cluster.Connect(t, n.Metas())
	v := View{System: n, Admin: admin.New(c)}
	_, err := v.Admin.CreateTable(t.Context(), "counters", admin.CreateOptions{})
	require.NoError(t, err)
	table := c.Table("counters")
	faults := slices.DeleteFunc((&hostFaults{n: n, v: v, rng: rng}).list(), func(f Fault) bool {
		return f.Name != "kill replica server" && !strings.HasPrefix(f.Name, "cut")
	})
	// A fault during a split can leave the child with two replicas, and further faults would take its majority.
	splitThroughAFault := func(ctx context.Context) error {
		if shards, err := v.Admin.Shards(ctx, "counters"); err == nil {
			_, _ = v.Admin.SplitShard(ctx, shards[rng.IntN(len(shards))].Name, 0) // it is refused while a replica is missing
		}
		pause(ctx, rng, 0, 700*time.Millisecond)
		if err := faults[rng.IntN(len(faults))].Run(ctx); err != nil {
			return err
		}
		cluster.Eventually(t, healing, "all replicas after a split", func() error { return v.wholeAfterSplits(t.Context()) })
		return nil
	}
	nemesis := &Nemesis{Rand: rng, Faults: append(faults, Fault{"split through a fault", 4, splitThroughAFault})}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var begun atomic.Int64
	var all sync.WaitGroup
	defer all.Wait() // if a repair fails the test
	sums := make([]int64, callers)
	for i := range sums {
		all.Go(func() {
			defer stop()
			for begun.Add(1) <= *incrementsFlag && !t.Failed() {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				sum, err := table.Incr(ctx, []byte(strconv.Itoa(i)), nil, 1)
				cancel()
				if sums[i]++; err != nil || sum != sums[i] {
					t.Errorf("increment %d gave %d: %v", sums[i], sum, err)
				}
				time.Sleep(interval)
			}
		})
	}
	err = nemesis.Run(ctx)
	all.Wait()
	t.Logf("%d shards\n%s", len(v.Leaders(t.Context())), nemesis.Report(nil))
	require.NoError(t, err)
	for i, want := range sums {
		got, err := table.Get(t.Context(), []byte(strconv.Itoa(i)), nil)
		require.NoError(t, err)
		require.Equal(t, strconv.FormatInt(want, 10), string(got))
	}
}

// wholeAfterSplits is nil once all splits have ended and every shard has all its replicas.
func (v View) wholeAfterSplits(ctx context.Context) error {
	shards, err := v.Admin.Shards(ctx, "")
	if err != nil {
		return err
	}
	for _, shard := range shards {
		if shard.Splitting() {
			return fmt.Errorf("shard %s %s", shard.Name, shard.State)
		}
	}
	return v.Whole(ctx, len(shards), copies)
}
