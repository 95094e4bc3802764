// Package impact measures what a split costs clients, which call three replica servers at a fixed rate.
package impact

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

// margin is the warm-up of a measurement, and also lies between its ends and the split.
const margin = time.Second

// Split compares the longest of some reads and writes without and with the split of their shard.
func Split(l *rig.Lab) func(context.Context) error {
	records := l.Int("records", 100_000, "records of the shard, of 100 bytes each")
	rate := l.Int("rate", 3000, "calls per second, half of them writes")
	rounds := l.Int("rounds", 5, "pairs of measurements")
	return func(ctx context.Context) error {
		c, err := l.Start(ctx, rig.Options{Replicas: 3})
		if err != nil {
			return err
		}
		t, longest := report.NewTable("round | longest call without | longest call during a split"), make([]float64, *rounds)
		for round := range *rounds {
			without, during, err := splitRound(ctx, c, fmt.Sprint("bench", round), *records, *rate)
			if err != nil {
				return err
			}
			longest[round] = during.Max / 1000
			t.Addf("%d | %.0f ms | %.0f ms", round+1, without.Max/1000, longest[round])
		}
		fmt.Printf("%s\nMedian %.0f ms, at most %.0f ms; %d records, %d calls/s\n", t, report.Quantile(longest, 0.5), slices.Max(longest), *records, *rate)
		return nil
	}
}

// splitRound fills a new table of one shard, and measures before and during its split.
func splitRound(ctx context.Context, c *rig.Cluster, table string, records, rate int) (without, during *load.Result, err error) {
	if err := c.CreateTable(ctx, rig.Table{Name: table, Shards: 1}); err != nil {
		return nil, nil, err
	}
	if _, err := c.Bench(ctx, table, "load", "--records", records); err != nil {
		return nil, nil, err
	}
	split := func() error {
		defer time.Sleep(margin)
		_, err := c.Admin.SplitShard(ctx, table+".0", 0)
		if err == nil {
			_, _, err = c.Admin.WaitSplit(ctx, table+".0")
		}
		return err
	}
	args := []any{"--records", records, "--rate", rate, "--in-flight", rate, "--warmup", margin}
	without, err = load.Flawless(c.Bench(ctx, table, "mixed", append(args, "--duration", 2*margin)...))
	if err == nil {
		during, err = load.Flawless(c.BenchDuring(ctx, 2*margin, split, table, "mixed", args...))
	}
	return without, during, err
}
