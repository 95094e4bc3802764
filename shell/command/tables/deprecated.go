package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func splitPartitionFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("parent_pidx", "i", admin.AllPartitions, "only this partition")
}

func splitCancelFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("old_partition_count", "p", 0, "the previous partition count to revert to")
}

// runSplitStatus shows the state of a partition split. An Arion cluster never has a partition split in progress,
// but the command still queries the servers, because they may be Apache Pegasus servers.
func runSplitStatus(ctx context.Context, c *cli.Run, a *admin.Admin, table string) error {
	t, err := a.GetTable(ctx, table)
	if err != nil {
		return err
	}
	count := render.Field{Name: "partitions", Value: t.Partitions}
	states, err := a.SplitState(ctx, table) //nolint:staticcheck // the deprecated command stands on the deprecated call
	if errors.Is(err, admin.ErrState) {
		return c.Done(render.Summary{
			Text:   fmt.Sprintf("table %s is not splitting; it has %d partitions", cli.Quoted(table), t.Partitions),
			Fields: []render.Field{{Name: "splitting", Value: false}, count},
		})
	}
	if err != nil {
		return err
	}
	c.Columns("partition", "state")
	for _, index := range slices.Sorted(maps.Keys(states)) {
		c.Row(index, strings.ToLower(states[index]))
	}
	return c.Done(render.Summary{
		Text:   fmt.Sprintf("%d of %d partitions still to split", len(states), t.Partitions/2),
		Fields: []render.Field{{Name: "splitting", Value: true}, {Name: "left", Value: len(states)}, count},
	})
}

func controlSplit(what admin.SplitControl, word string) func(context.Context, *cli.Run) error {
	return onTable(func(ctx context.Context, c *cli.Run, table string) (err error) {
		partition, oldCount := admin.AllPartitions, c.FlagInt("old_partition_count")
		if what != admin.SplitCancel {
			partition, err = numberArgument(c, 1, "parent_pidx")
		}
		if err != nil {
			return err
		}
		look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
			t, err := a.GetTable(ctx, table)
			if what == admin.SplitCancel && oldCount == 0 {
				oldCount = t.Partitions / 2
			}
			return cli.Plan{Act: word + " the split of table " + cli.Quoted(table)}, err
		}
		return c.Change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
			if err := a.ControlSplit(ctx, table, what, partition, oldCount); err != nil { //nolint:staticcheck // as in runSplitStatus
				return err
			}
			return c.Ok()
		})
	})
}

// FormerSplitVerbs returns the deprecated split commands of the first release. They still work, but are
// hidden from the help.
func FormerSplitVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "split start [table] [new_count]", Short: "deprecated: same as table double",
			Example: "split start temp --dry-run", Max: 2, Flags: doubleFlags, Run: onTable(runDouble), Changes: true,
		}, {
			Use: "split status [table]", Short: "deprecated: doubling is complete as soon as table double returns",
			Example: "split status temp", Aliases: []string{"partition_split query"}, Max: 1, Flags: tableFlag, Run: inspectTable(runSplitStatus),
		}, {
			Use: "split pause [table] [partition]", Short: "deprecated: doubling completes immediately and cannot be paused",
			Example: "split pause temp --dry-run", Aliases: []string{"partition_split pause"},
			Max: 2, Flags: splitPartitionFlags, Run: controlSplit(admin.SplitPause, "pause"), Changes: true,
		}, {
			Use: "split resume [table] [partition]", Short: "deprecated: doubling is never paused",
			Example: "split resume temp --dry-run", Aliases: []string{"partition_split restart", "split restart"},
			Max: 2, Flags: splitPartitionFlags, Run: controlSplit(admin.SplitRestart, "resume"), Changes: true,
		}, {
			Use: "split cancel [table]", Short: "deprecated: doubling completes immediately and cannot be cancelled",
			Example: "split cancel temp --dry-run", Aliases: []string{"partition_split cancel"},
			Max: 1, Flags: splitCancelFlags, Run: controlSplit(admin.SplitCancel, "cancel"), Changes: true,
		},
	}
}
