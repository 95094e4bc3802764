package tables

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// tableFlag adds the -a flag, which names the table as in Pegasus's admin-cli.
func tableFlag(f *pflag.FlagSet) {
	f.StringP("table_name", "a", "", "table name (for compatibility with admin-cli)")
}

func doubleFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("new_partition_count", "p", 0, "new number of partitions, which must be twice the current number")
}

// onTable returns a run function that calls run with the table given by -a or the first argument, or else
// with the current table.
func onTable(run func(ctx context.Context, c *cli.Run, table string) error) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		table, err := c.TableArgument(0)
		if c.Flags.Changed("table_name") {
			table, err = c.ArgumentOrFlag(0, "table_name")
		}
		if err != nil {
			return err
		}
		return run(ctx, c, table)
	}
}

// inspectTable is like onTable, but for a read-only command that needs an admin client.
func inspectTable(show func(context.Context, *cli.Run, *admin.Admin, string) error) func(context.Context, *cli.Run) error {
	return onTable(func(ctx context.Context, c *cli.Run, table string) error {
		return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error { return show(ctx, c, a, table) })
	})
}

// numberArgument parses argument n as a number. If the argument is absent, it returns the value of the named
// flag or that flag's default.
func numberArgument(c *cli.Run, n int, flag string) (int, error) {
	if n >= len(c.Args) {
		return c.FlagInt(flag), nil
	}
	text, err := c.ArgumentOrFlag(n, flag)
	if err != nil {
		return 0, err
	}
	value, err := strconv.Atoi(text)
	if err != nil {
		return 0, cli.Usagef(cli.Quoted(text) + " is not a number")
	}
	return value, nil
}

// runDouble doubles the number of partitions of a table. This changes only the routing table; the shards and
// their data are unaffected. The request carries the new count rather than a factor, so a repeated request
// cannot double twice.
func runDouble(ctx context.Context, c *cli.Run, table string) error {
	count, err := numberArgument(c, 1, "new_partition_count")
	if err != nil {
		return err
	}
	look := cli.TablePlan(table, func(_ context.Context, _ *admin.Admin, t admin.Table) cli.Plan {
		if count == 0 {
			count = 2 * t.Partitions
		}
		return cli.Plan{Act: fmt.Sprintf("give table %s %s instead of %d", cli.Quoted(table), plural.Count(count, "partition"), t.Partitions),
			Radius: "no data is moved; this cannot be undone", Object: table}
	})
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.DoublePartitions(ctx, table, count); err != nil {
			return err
		}
		return c.Done(cli.SummaryWith("table "+cli.Quoted(table)+" has "+plural.Count(count, "partition"), "partitions", count))
	})
}

// CompactVerbs returns the commands that start and monitor manual compactions.
func CompactVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "compact start [table]", Short: "compact a table in the background, to reclaim space",
			Example: "compact start temp --dry-run\ncompact start temp --wait --dry-run",
			Aliases: []string{"manual_compaction start"}, Max: 1, Flags: compactFlags, Run: onTable(runCompact), Changes: true,
			Related: []string{"compact status"},
		}, {
			Use: "compact status [table]", Short: "show the progress of a compaction",
			Example: "compact status temp\nwatch 2s compact status temp -n 1",
			Aliases: []string{"manual_compaction query"}, Max: 1, Flags: tableFlag, Run: inspectTable(runCompactStatus),
		},
	}
}

func compactFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("target_level", "l", -1, "level to compact into; -1 lets the server choose")
	f.IntP("max_concurrent_running_count", "c", 0,
		"maximum number of shards to compact concurrently on each node; 0 = no limit")
	f.BoolP("bottommost_level_compaction", "b", false,
		"also rewrite the bottommost level; this is done unless -b=false is given")
	f.Bool("keep_permanent", true,
		"only reclaim space; with --keep_permanent=false, records without an expiry get the table's default_ttl")
	f.BoolP("wait", "w", false, "wait until the compaction has finished, and show progress")
}

// runCompact starts a manual compaction, which continues whether or not the shell waits for it.
func runCompact(ctx context.Context, c *cli.Run, table string) error {
	// Compact the bottommost level by default: most expired records are there, and nothing else would reclaim
	// their space.
	bottommost := c.FlagOn("bottommost_level_compaction") || !c.Flags.Changed("bottommost_level_compaction")
	options := admin.CompactOptions{
		TargetLevel: c.FlagInt("target_level"), MaxRunning: c.FlagInt("max_concurrent_running_count"), Bottommost: bottommost,
	}
	var settings setting.Values
	var plan cli.Plan
	look := cli.TablePlan(table, func(ctx context.Context, a *admin.Admin, t admin.Table) cli.Plan {
		settings, _ = setting.Parse(t.Envs) // settings that fail to parse are not in effect
		plan = cli.Plan{Act: "compact table " + cli.Quoted(table), Radius: Radius(ctx, a, t) + "; this causes heavy disk I/O"}
		if !c.FlagOn("keep_permanent") && givesDefaultTTL(&settings) {
			plan.Object, plan.Removes = table, permanentRecordsExpire(settings.DefaultTTL)
		}
		return plan
	})
	start := func(ctx context.Context, a *admin.Admin) error {
		if givesDefaultTTL(&settings) && c.FlagOn("keep_permanent") {
			return compactOnly(ctx, a, table, &settings, options)
		}
		return a.StartCompaction(ctx, table, options)
	}
	return dryrun.ChangeFor(ctx, c, cli.JobWait, look, func(ctx context.Context, a *admin.Admin) error {
		if err := c.Brief(ctx, func(ctx context.Context) error { return start(ctx, a) }); err != nil {
			return err
		}
		text := "compaction of " + cli.Quoted(table) + " started; compact status " + table + " shows the progress"
		if c.FlagOn("wait") {
			if err := a.WaitStarted(ctx, admin.JobCompact, table); err != nil {
				c.PrintWarnings(warningsOf(plan.Removes)...) // the compaction continues in the background
				return err
			}
			text = "compaction of " + cli.Quoted(table) + " is done"
		}
		return c.DoneWithWarnings(render.Summary{Text: text}, warningsOf(plan.Removes))
	})
}

// runCompactStatus shows the percentage of the table's replicas that have been compacted since the last
// request. It counts replicas rather than bytes, so it stays below 100 while a replica is down.
func runCompactStatus(ctx context.Context, c *cli.Run, a *admin.Admin, table string) error {
	n, err := a.CompactionProgress(ctx, table)
	if errors.Is(err, admin.ErrState) {
		return c.Done(cli.SummaryWith("no compaction of "+cli.Quoted(table)+
			" is running; automatic compactions are not shown", "running", false))
	}
	if err != nil {
		return err
	}
	status := render.Summary{Text: fmt.Sprintf("%d %%", n), Fields: []render.Field{{Name: "running", Value: n < 100}, {Name: "percent", Value: n}}}
	if n < 100 {
		if why := a.CompactionWaits(ctx, table); why != "" {
			status.Text += "; " + why
			status.Fields = append(status.Fields, render.Field{Name: "waits", Value: why})
		}
	}
	return c.Done(status)
}
