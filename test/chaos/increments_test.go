package chaos

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var incrementsFlag = flag.Int64("chaos.increments", 0, "increments to make through kills, cuts and splits; 0 = none")

// Servers and client have their default settings. Each caller has a counter of its own, and so knows every sum.
func TestIncrementsAreExact(t *testing.T) {
	skip.IfShort(t)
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
	counters := make([]tally, callers)
	for i := range counters {
		all.Go(func() {
			defer stop()
			for begun.Add(1) <= *incrementsFlag && !t.Failed() {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				err := counters[i].add(table.Incr(ctx, []byte(strconv.Itoa(i)), nil, 1))
				cancel()
				if err != nil {
					t.Errorf("%s: counter %d: %v", time.Now().Format(time.StampMilli), i, err)
				}
				time.Sleep(interval)
			}
		})
	}
	err = nemesis.Run(ctx)
	all.Wait()
	report := fmt.Sprintf("%d shards\n%s", len(v.Leaders(t.Context())), nemesis.Report(nil))
	t.Log(report)
	for i := range counters {
		report += strings.Join(counters[i].failures, "")
	}
	// The logs in this directory are kept if the test fails.
	require.NoError(t, os.WriteFile(n.DataDir("test.log"), []byte(report), 0o600))
	require.NoError(t, err)
	for i := range counters {
		stored, err := table.Get(t.Context(), []byte(strconv.Itoa(i)), nil)
		require.NoError(t, err)
		sum, err := strconv.ParseInt(string(stored), 10, 64)
		require.NoError(t, err)
		require.NoError(t, counters[i].check(sum), "counter %d", i)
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

// A tally holds what one caller knows about the record that it increments.
type tally struct {
	acknowledged int64
	unknown      int64    // increments that failed, but may have been applied
	failures     []string // one line for each error of add
}

// add records the result of an increment. Its error distinguishes a failed call from a wrong sum.
func (c *tally) add(sum int64, err error) error {
	if err == nil {
		c.acknowledged++
		err = c.check(sum)
	} else {
		if client.IsUnknownOutcome(err) {
			c.unknown++
		}
		err = fmt.Errorf("an increment failed or timed out, which is not a wrong sum: %w", err)
	}
	if err != nil {
		c.failures = append(c.failures, fmt.Sprintln(time.Now().Format(time.StampMilli), err))
	}
	return err
}

func (c *tally) check(sum int64) error {
	if sum < c.acknowledged || sum > c.acknowledged+c.unknown {
		return fmt.Errorf("wrong sum: %d after %d acknowledged increments and %d with an unknown outcome",
			sum, c.acknowledged, c.unknown)
	}
	return nil
}

func TestTallyTellsATimeoutFromAWrongSum(t *testing.T) {
	var c tally
	require.NoError(t, c.add(1, nil))
	require.ErrorContains(t, c.add(0, client.ErrBusy), "not a wrong sum")
	require.NoError(t, c.add(2, nil), "a refused increment does not count")
	require.ErrorContains(t, c.check(3), "wrong sum: 3")

	c.unknown++
	require.NoError(t, c.check(2))
	require.NoError(t, c.check(3))
	require.ErrorContains(t, c.add(2, nil), "wrong sum: 2")
	require.Len(t, c.failures, 2)
}
