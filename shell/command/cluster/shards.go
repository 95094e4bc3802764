package cluster

import (
	"context"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// ShardVerbs returns the commands that list, split, move and recover shards.
func ShardVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "shard list [table]", Short: "list the shards of one or all tables, with their sizes and servers",
			Example: "shard list temp\nshard list temp -o json",
			Max:     1, Run: cli.Inspect(runShards), Related: []string{"table partitions", "shard split"},
		}, {
			Use: "shard split <table.shard> [slot]", Short: "split a shard in two, in the middle or at the given slot",
			Example: "shard split temp.0 --dry-run\nshard split temp.0 4000 --dry-run",
			Min:     1, Max: 2, Run: runShardSplit, Changes: true, Related: []string{"shard list", "job wait"},
		}, {
			Use:     "shard lead <table.shard> <node>",
			Short:   "transfer the leadership of a shard to a node that has a replica of it",
			Example: "shard lead 1.0 127.0.0.1:34802 --dry-run\nshard lead temp.0 127.0.0.1:34803 --dry-run",
			Min:     2, Max: 2, Run: runLead, Changes: true, Related: []string{"shard list", "balance"},
		}, {
			Use: "shard add <table.shard> <node>", Short: "add a replica of a shard on a node",
			Example: "shard add 1.0 127.0.0.1:34804 --dry-run\nshard add temp.0 127.0.0.1:34804 --dry-run",
			Min:     2, Max: 2, Run: runAddReplica, Changes: true,
		}, {
			Use: "shard remove <table.shard> <node>", Short: "remove a shard's replica from a node",
			Example: "shard remove 1.0 127.0.0.1:34803 --dry-run\nshard remove temp.0 127.0.0.1:34801 --dry-run",
			Min:     2, Max: 2, Run: runRemoveReplica, Changes: true,
		}, {
			Use:     "shard recover <all|table|table.shard>",
			Short:   "recover shards that have permanently lost their quorum or are stuck at a log entry; may lose writes",
			Example: "shard recover all --dry-run\nshard recover temp.0 --dry-run",
			Min:     1, Max: 1, Run: runRecover, Changes: true, Related: []string{"ddd_diagnose", "cluster status"},
		},
	}
}

// runShards lists the shards of the named table, or else of the current table. If there is neither, it lists
// the shards of all tables.
func runShards(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	shards, err := a.Shards(ctx, c.Optional(0, c.Session.Table))
	if err != nil {
		return err
	}
	named := c.ShardNames(ctx, a)
	c.Columns("shard", "slots", "partitions", "bytes", "leader", "followers", "state")
	for _, s := range shards {
		c.Row(named(s.Name), s.Slots(), s.Partitions, s.Bytes, cli.OrNil(s.Leader), s.Followers, c.ForPeople(admin.DescribeState(s.State), s.State))
	}
	return c.Done(render.Summary{})
}

// runShardSplit requests a split and does not wait for it.
func runShardSplit(ctx context.Context, c *cli.Run) error {
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		s, err := a.Shard(ctx, c.Text(0))
		radius := fmt.Sprintf("%s; writes to the shard pause briefly", plural.Count(s.Partitions, "partition"))
		return cli.Plan{Act: "split shard " + c.ForPeople(c.Text(0), s.Name), Radius: radius}, err
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		slot, err := strconv.ParseUint(c.Optional(1, "0"), 16, 16)
		// either "cancel" or an invalid slot, which the meta servers report
		if len(c.Args) > 1 && (err != nil || slot == 0) {
			return c.Message(admin.Call(ctx, a, metacmd.ShardSplit, c.Texts(0)...))
		}
		return c.Message(a.SplitShard(ctx, c.Text(0), uint16(slot)))
	})
}

// placeOfShard locates the shard that the first argument names.
func placeOfShard(ctx context.Context, c *cli.Run, a *admin.Admin) (location, error) {
	p, err := a.Placement(ctx, c.Text(0))
	if err != nil || c.Session.Printer.People() {
		return location{p, "shard " + c.Text(0)}, err
	}
	s, err := a.Shard(ctx, c.Text(0)) // machine-readable output uses the shard's id
	return location{p, "shard " + s.Name}, err
}

// changeShard returns the run function of a command whose arguments are a shard and a node. The first parameter
// describes the change to the user, and contains one %s for the shard's name.
func changeShard(what string, change func(admin.Placement, string) ([]admin.Step, error)) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		var node string
		find := func(ctx context.Context, a *admin.Admin) (location, error) {
			at, err := placeOfShard(ctx, c, a)
			if err != nil {
				return at, err
			}
			node, err = at.nodeAddr(ctx, a, c.Text(1))
			return at, err
		}
		steps := func(at location) ([]admin.Step, error) { return change(at.Placement, node) }
		return proposeSteps(ctx, c, find, what+c.Text(1), steps)
	}
}

// addReplica leaves all checks to the meta servers, because a placement omits the replicas that have not caught up.
func addReplica(p admin.Placement, node string) ([]admin.Step, error) {
	return []admin.Step{{Kind: admin.StepAdd, Target: p.Leader, Node: node}}, nil
}

var (
	runLead          = changeShard("move the leader of %s to ", admin.Placement.MoveLeader)
	runAddReplica    = changeShard("add a replica of %s on ", addReplica)
	runRemoveReplica = changeShard("remove the replica of %s on ", admin.Placement.RemoveReplica)
)
