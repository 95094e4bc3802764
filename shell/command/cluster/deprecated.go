package cluster

import (
	"context"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
)

// FormerShardVerbs keep the partition commands of the first release working. The help lists none of them.
func FormerShardVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "partition lead <table.partition> <node>",
			Short:   "deprecated: use shard lead on the shard that stores the partition",
			Example: "partition lead temp.4 127.0.0.1:34803 --dry-run", Min: 2, Max: 2, Run: runLead, Changes: true,
		}, {
			Use:     "partition add <table.partition> <node>",
			Short:   "deprecated: use shard add on the shard that stores the partition",
			Example: "partition add temp.4 127.0.0.1:34804 --dry-run", Min: 2, Max: 2, Run: runAddReplica, Changes: true,
		}, {
			Use:     "partition remove <table.partition> <node>",
			Short:   "deprecated: use shard remove on the shard that stores the partition",
			Example: "partition remove temp.4 127.0.0.1:34803 --dry-run", Min: 2, Max: 2, Run: runRemoveReplica, Changes: true,
		}, {
			Use:     "partition recover <all|table|table.partition>",
			Short:   "deprecated: use shard recover on the shard that stores the partition",
			Example: "partition recover temp.4 --dry-run", Min: 1, Max: 1, Run: runRecover, Changes: true,
		},
	}
}

// namesPartition reports whether the first argument is TABLE.PARTITION rather than TABLE.SHARD.
func namesPartition(c *cli.Run) bool { return strings.HasPrefix(c.Verb, "partition ") }

// placeOfArgument locates the shard that the first argument names, or that stores the partition which it names.
func placeOfArgument(ctx context.Context, c *cli.Run, a *admin.Admin) (location, error) {
	if !namesPartition(c) {
		p, err := a.Placement(ctx, c.Text(0))
		if err != nil || c.Session.Printer.People() {
			return location{p, "shard " + c.Text(0)}, err
		}
		s, err := a.Shard(ctx, c.Text(0)) // programs get its id
		return location{p, "shard " + s.Name}, err
	}
	at, err := placeOfPartition(ctx, a, c.Text(0))
	at.subject = "the shard that stores " + at.subject
	return at, err
}

// recoverShards recovers the shards of the first argument, read as the verb means it.
func recoverShards(ctx context.Context, c *cli.Run, a *admin.Admin, really bool) (string, error) {
	switch {
	case !namesPartition(c):
		return a.RecoverShards(ctx, c.Text(0), really)
	case really:
		return admin.Call(ctx, a, metacmd.PartitionRecover, c.Text(0), "yes")
	}
	return admin.Call(ctx, a, metacmd.PartitionRecover, c.Text(0))
}
