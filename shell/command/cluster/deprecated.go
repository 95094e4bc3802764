package cluster

import (
	"context"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
)

// FormerShardVerbs returns the deprecated partition commands of the first release. They still work, but are
// hidden from the help.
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

// placeOfArgument locates the shard named by the first argument. For the deprecated partition commands, it
// locates the shard that stores the named partition.
func placeOfArgument(ctx context.Context, c *cli.Run, a *admin.Admin) (location, error) {
	if !namesPartition(c) {
		p, err := a.Placement(ctx, c.Text(0))
		if err != nil || c.Session.Printer.People() {
			return location{p, "shard " + c.Text(0)}, err
		}
		s, err := a.Shard(ctx, c.Text(0)) // machine-readable output uses the shard's id
		return location{p, "shard " + s.Name}, err
	}
	at, err := placeOfPartition(ctx, a, c.Text(0))
	at.subject = "the shard that stores " + at.subject
	return at, err
}

// recoverShards recovers the shards that the command's first argument selects. That argument names a shard,
// except in the deprecated command, where it names a partition. If the boolean parameter is false, recoverShards
// only reports what it would do.
func recoverShards(ctx context.Context, c *cli.Run, a *admin.Admin, really bool) (string, error) {
	switch {
	case !namesPartition(c):
		return a.RecoverShards(ctx, c.Text(0), really)
	case really:
		return admin.Call(ctx, a, metacmd.PartitionRecover, c.Text(0), "yes")
	}
	return admin.Call(ctx, a, metacmd.PartitionRecover, c.Text(0))
}
