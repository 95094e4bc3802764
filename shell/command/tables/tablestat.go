package tables

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// TableStatVerbs returns the command that shows statistics for tables and shards.
func TableStatVerbs() []cli.Verb {
	return []cli.Verb{{
		Use: "table stat [table]", Short: "show the size, write rate and lag of each table, or of each shard of one table",
		Example: "table stat\ntable stat temp --sort -writes\napp_stat -a temp -o csv",
		Aliases: []string{"app_stat", "table_stat", "partition_stat"}, Max: 1, Flags: statFlags, Run: runTableStat,
		Related: []string{"top", "data_size"},
	}}
}

func statFlags(f *pflag.FlagSet) {
	f.StringP("app_name", "a", "", "show the shards of this table")
	f.IntP("sample_interval_ms", "i", 1000, "time between the two samples from which rates are computed")
	cli.JSONFlag(f)
}

// runTableStat computes statistics from two snapshots of the replicas' reports. Write rates are derived from
// each leader's applied index, so they count log entries rather than requests.
func runTableStat(ctx context.Context, c *cli.Run) error {
	only, err := c.ArgumentOrFlag(0, "app_name")
	if err != nil {
		return err
	}
	between := time.Duration(max(1, c.FlagInt("sample_interval_ms"))) * time.Millisecond
	return c.AdministerFor(ctx, c.Session.Timeout+between, func(ctx context.Context, a *admin.Admin) error {
		before, err := a.Snapshot(ctx, admin.Detail{})
		if err != nil {
			return err
		}
		if err := cli.Sleep(ctx, between); err != nil {
			return err
		}
		now, err := a.Snapshot(ctx, admin.Detail{})
		if err != nil {
			return err
		}
		if only == "" {
			return tableStats(c, before, now)
		}
		for _, t := range now.Tables {
			if t.Name == only {
				return shardStats(c, ops.EntryRates(before, now)[t.ID], ops.Sizes(now.Nodes)[t.ID])
			}
		}
		// The table is not in the snapshot. Look it up to get the standard error for a missing table.
		_, err = a.GetTable(ctx, only)
		return err
	})
}

func tableStats(c *cli.Run, before, now *ops.Cluster) error {
	rates, sizes := ops.EntryRates(before, now), ops.Sizes(now.Nodes)
	c.Columns("table", "shards", "led", "writes", "hottest", "bytes", "all_replicas_bytes", "lag", "feed_bytes",
		"index_bytes")
	for _, t := range now.Tables {
		sum, hottest := sizes[t.ID].Total(), hottestOf(rates[t.ID])
		parts := sizes[t.ID].Parts()
		c.Row(t.Name, len(sizes[t.ID]), sum.Led, render.Rate(rates[t.ID].Sum()), hottest, render.Size(sum.Bytes),
			render.Size(sum.AllBytes), sum.Lag, render.Size(parts.Feed), render.Size(parts.AllIndexes()))
	}
	return c.Done(render.Summary{Text: "writes are log entries per second; concurrent writes are batched into one entry"})
}

// shardStats prints one row per shard of a table.
func shardStats(c *cli.Run, rates ops.Rates, size ops.TableSize) error {
	c.Columns("shard", "leader", "replicas", "writes", "bytes", "applied", "lag")
	for _, i := range slices.Sorted(maps.Keys(size)) {
		p, lag := size[i], any(nil)
		if p.Leader != "" {
			lag = p.Lag()
		}
		c.Row(i, cli.OrNil(p.Leader), p.Replicas, render.Rate(rates[i]), render.Size(p.Bytes), p.Applied, lag)
	}
	return c.Done(render.Summary{})
}

func hottestOf(rates ops.Rates) any {
	if index, rate := rates.Hottest(); rate > 0 {
		return fmt.Sprintf("%d (%.0f/s)", index, rate)
	}
	return nil
}
