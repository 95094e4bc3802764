package command

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// The -a flag names the table for those who come from admin-cli.
func tableFlag(f *pflag.FlagSet) { f.StringP("table_name", "a", "", "the table, as admin-cli has it") }

func doubleFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("new_partition_count", "p", 0, "partitions afterwards: twice the present number")
}

// jobTable is the table of a job: argument 0, -a, or the table in use.
func (c *verbRun) jobTable() (string, error) {
	if c.flags.Changed("table_name") {
		return c.flagText("table_name"), nil
	}
	return c.tableArgument(0)
}

// number is argument n as a number, or the flag, or the flag's default.
func (c *verbRun) number(n int, flag string) (int, error) {
	if n >= len(c.args) {
		return c.flagInt(flag), nil
	}
	value, err := strconv.Atoi(c.text(n))
	if err != nil {
		return 0, usagef(quoted(c.text(n)) + " is not a number")
	}
	return value, nil
}

// runDouble doubles the partitions of a table. That changes only the routing table: the shards and
// their data stay as they are. The request carries the new count rather than a factor, so repeating
// it cannot double twice.
func runDouble(ctx context.Context, c *verbRun) error {
	table, err := c.jobTable()
	if err != nil {
		return err
	}
	count, err := c.number(1, "new_partition_count")
	if err != nil {
		return err
	}
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return plan{}, err
		}
		if count == 0 {
			count = 2 * t.Partitions
		}
		return plan{act: fmt.Sprintf("give table %s %s instead of %d", quoted(table), counted(count, "partition"), t.Partitions),
			radius: "no data moves; there is no way back", object: table}, nil
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.DoublePartitions(ctx, table, count); err != nil {
			return err
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("table %s has %s", quoted(table), counted(count, "partition")),
			Fields: []render.Field{{Name: "partitions", Value: count}},
		})
	})
}

// compactVerbs rewrite the data of a table.
func compactVerbs() []verb {
	return []verb{
		{
			use: "compact start [table]", short: "compact a table by hand, in the background",
			example: "compact start temp --dry-run\ncompact start temp --wait --dry-run",
			aliases: []string{"manual_compaction start"}, max: 1, flags: compactFlags, run: runCompact, changes: true,
			related: []string{"compact status"},
		}, {
			use: "compact status [table]", short: "show how far a compaction is",
			example: "compact status temp\nwatch 2s compact status temp -n 1",
			aliases: []string{"manual_compaction query"}, max: 1, flags: tableFlag, run: runCompactStatus,
		},
	}
}

func compactFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("target_level", "l", -1, "level to end in; -1 = chosen by the server")
	f.IntP("max_concurrent_running_count", "c", 0, "shards at a time on each node; 0 = all")
	f.BoolP("bottommost_level_compaction", "b", false, "rewrite the last level as well; that is done unless -b=false is given")
	f.BoolP("wait", "w", false, "wait until it is done, showing how far it is")
}

// runCompact asks for a manual compaction, which goes on whether or not the shell waits for it.
func runCompact(ctx context.Context, c *verbRun) error {
	table, err := c.jobTable()
	if err != nil {
		return err
	}
	// Most expired records lie in the last level, and nothing else would free their space.
	bottommost := c.flagOn("bottommost_level_compaction") || !c.flags.Changed("bottommost_level_compaction")
	options := admin.CompactOptions{
		TargetLevel: c.flagInt("target_level"), MaxRunning: c.flagInt("max_concurrent_running_count"), Bottommost: bottommost,
	}
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return plan{}, err
		}
		return plan{act: "compact table " + quoted(table), radius: radius(ctx, a, t) + "; disks will be busy"}, nil
	}
	return c.changeFor(ctx, jobWait, look, func(ctx context.Context, a *admin.Admin) error {
		if err := c.brief(ctx, func(ctx context.Context) error { return a.StartCompaction(ctx, table, options) }); err != nil {
			return err
		}
		if c.flagOn("wait") {
			if err := c.waitFor(ctx, a, "compact", table); err != nil {
				return err
			}
			return c.done(render.Summary{Text: "compaction of " + quoted(table) + " is done"})
		}
		return c.done(render.Summary{Text: "compaction of " + quoted(table) + " started; compact status " + table + " shows how far"})
	})
}

// jobWait bounds waiting for a job of the cluster; Ctrl-C ends it earlier.
const jobWait = 24 * time.Hour

// poll is how often a job is asked about.
const poll = 500 * time.Millisecond

// sleep waits for d, or returns the error of ctx if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// runCompactStatus shows the share of the table's replicas that have been compacted since the last
// request. It counts replicas and not bytes, and stays below 100 while one of them is down.
func runCompactStatus(ctx context.Context, c *verbRun) error {
	table, err := c.jobTable()
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		n, err := a.CompactionProgress(ctx, table)
		if errors.Is(err, admin.ErrState) {
			return c.done(render.Summary{Text: "no compaction of " + quoted(table) + " is running", Fields: []render.Field{{Name: "running", Value: false}}})
		}
		if err != nil {
			return err
		}
		status := render.Summary{Text: fmt.Sprintf("%d %%", n), Fields: []render.Field{{Name: "running", Value: n < 100}, {Name: "percent", Value: n}}}
		if n < 100 {
			if why := c.session.cluster(a).CompactionWaits(ctx, table); why != "" {
				status.Text += "; " + why
				status.Fields = append(status.Fields, render.Field{Name: "waits", Value: why})
			}
		}
		return c.done(status)
	})
}
