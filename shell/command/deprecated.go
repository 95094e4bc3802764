package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// This file keeps the commands, flags and JSON members of commit 849759f working. The help lists none of them.

func formerVerbs() []verb {
	return []verb{
		{
			use: "partition lead <table.partition> <node>", short: "deprecated: shard lead for the shard that stores the partition",
			example: "partition lead temp.4 127.0.0.1:34803 --dry-run", min: 2, max: 2, run: runLead, changes: true,
		}, {
			use: "partition add <table.partition> <node>", short: "deprecated: shard add for the shard that stores the partition",
			example: "partition add temp.4 127.0.0.1:34804 --dry-run", min: 2, max: 2, run: runAddReplica, changes: true,
		}, {
			use: "partition remove <table.partition> <node>", short: "deprecated: shard remove for the shard that stores the partition",
			example: "partition remove temp.4 127.0.0.1:34803 --dry-run", min: 2, max: 2, run: runRemoveReplica, changes: true,
		}, {
			use: "partition recover <all|table|table.partition>", short: "deprecated: shard recover for the shard that stores the partition",
			example: "partition recover temp.4 --dry-run", min: 1, max: 1, run: runRecover, changes: true,
		}, {
			use: "split start [table] [new_count]", short: "deprecated: the same as table double",
			example: "split start temp --dry-run", max: 2, flags: doubleFlags, run: runDouble, changes: true,
		}, {
			use: "split status [table]", short: "deprecated: a doubling is finished as soon as table double answers",
			example: "split status temp", aliases: []string{"partition_split query"}, max: 1, flags: tableFlag, run: runSplitStatus,
		}, {
			use: "split pause [table] [partition]", short: "deprecated: a doubling is finished before it could be paused",
			example: "split pause temp --dry-run", aliases: []string{"partition_split pause"},
			max: 2, flags: splitPartitionFlags, run: controlSplit(admin.SplitPause, "pause"), changes: true,
		}, {
			use: "split resume [table] [partition]", short: "deprecated: a doubling is never paused",
			example: "split resume temp --dry-run", aliases: []string{"partition_split restart", "split restart"},
			max: 2, flags: splitPartitionFlags, run: controlSplit(admin.SplitRestart, "resume"), changes: true,
		}, {
			use: "split cancel [table]", short: "deprecated: a doubling is finished before it could be cancelled",
			example: "split cancel temp --dry-run", aliases: []string{"partition_split cancel"},
			max: 1, flags: splitCancelFlags, run: controlSplit(admin.SplitCancel, "cancel"), changes: true,
		},
	}
}

// namesPartition reports whether the first argument is TABLE.PARTITION rather than TABLE.SHARD.
func (c *verbRun) namesPartition() bool { return strings.HasPrefix(c.verb, "partition ") }

// placeOfArgument locates the shard that the first argument names, or that stores the partition which it names.
func (c *verbRun) placeOfArgument(ctx context.Context, a *admin.Admin) (location, error) {
	if !c.namesPartition() {
		return c.placeOfShard(ctx, a)
	}
	at, err := placeOfPartition(ctx, a, c.text(0))
	at.subject = "the shard that stores " + at.subject
	return at, err
}

// recoverCommand is the meta servers' command that reads the first argument as the verb means it.
func (c *verbRun) recoverCommand() string {
	if c.namesPartition() {
		return "partition.recover"
	}
	return "shard.recover"
}

func splitPartitionFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("parent_pidx", "i", admin.AllPartitions, "only this partition")
}

func splitCancelFlags(f *pflag.FlagSet) {
	tableFlag(f)
	f.IntP("old_partition_count", "p", 0, "the count to go back to")
}

// runSplitStatus asks the servers, because those of Apache Pegasus may really be splitting.
func runSplitStatus(ctx context.Context, c *verbRun) error {
	table, err := c.jobTable()
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return err
		}
		count := render.Field{Name: "partitions", Value: t.Partitions}
		states, err := a.SplitState(ctx, table) //nolint:staticcheck // the deprecated command stands on the deprecated call
		if errors.Is(err, admin.ErrState) {
			return c.done(render.Summary{
				Text:   fmt.Sprintf("table %s is not splitting; it has %d partitions", quoted(table), t.Partitions),
				Fields: []render.Field{{Name: "splitting", Value: false}, count},
			})
		}
		if err != nil {
			return err
		}
		c.columns("partition", "state")
		for _, index := range slices.Sorted(maps.Keys(states)) {
			c.row(index, strings.ToLower(states[index]))
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("%d of %d partitions still to split", len(states), t.Partitions/2),
			Fields: []render.Field{{Name: "splitting", Value: true}, {Name: "left", Value: len(states)}, count},
		})
	})
}

func controlSplit(what admin.SplitControl, word string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		table, err := c.jobTable()
		partition, oldCount := admin.AllPartitions, c.flagInt("old_partition_count")
		if err == nil && what != admin.SplitCancel {
			partition, err = c.number(1, "parent_pidx")
		}
		if err != nil {
			return err
		}
		look := func(ctx context.Context, a *admin.Admin) (plan, error) {
			t, err := a.GetTable(ctx, table)
			if what == admin.SplitCancel && oldCount == 0 {
				oldCount = t.Partitions / 2
			}
			return plan{act: word + " the split of table " + quoted(table)}, err
		}
		return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
			if err := a.ControlSplit(ctx, table, what, partition, oldCount); err != nil { //nolint:staticcheck // as in runSplitStatus
				return err
			}
			return c.ok()
		})
	}
}

var formerTLSFlagNames = []string{"tls_ca", "tls_cert", "tls_key"}

func formerTLSFlags(f *pflag.FlagSet) {
	for _, name := range formerTLSFlagNames {
		f.String(name, "", "replaced by --client_cert")
		f.Lookup(name).Hidden = true
	}
}

// rejectFormerTLS keeps a script from saving a profile that is weaker than it asked for.
func (c *verbRun) rejectFormerTLS() error {
	for _, name := range formerTLSFlagNames {
		if c.flags.Changed(name) {
			return &usageError{
				text: "--" + name + " is not supported any more, and nothing was saved",
				try:  "--client_cert with the directory of a certificate, or with the file of the authority",
			}
		}
	}
	return nil
}

// formerTLSCells returns the members tls and tls_key of ctx list.
func formerTLSCells(p *profile.Profile) (tls string, key any) {
	switch {
	case p.TLS != nil:
		return "yes", orNil(p.TLS.Key)
	case p.Cert != "":
		return "yes", nil
	}
	return "no", nil
}

// columnsWithFormer is columns for a result whose rows end with the values of former members. Only formats
// that name their members show those, since an added column would shift what others read by position.
func (i *invocation) columnsWithFormer(former []string, names ...string) {
	if f := i.session.Printer.Format; f == render.JSON || f == render.JSONL || f == render.YAML {
		i.columns(slices.Concat(names, former)...)
		return
	}
	i.columns(names...)
	i.result = firstColumns{i.result, len(names)}
}

// firstColumns is a result that drops the values after the first n of each row.
type firstColumns struct {
	render.Result
	n int
}

func (r firstColumns) Row(values ...any) error { return r.Result.Row(values[:r.n]...) }
