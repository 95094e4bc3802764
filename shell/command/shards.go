package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// shardVerbs are about how the data of a table is stored: shards are what moves, splits
// and is lost together.
func shardVerbs() []verb {
	return []verb{
		{
			use: "shard list [table]", short: "list the shards of a table, or of all: what is stored together, and where",
			example: "shard list temp\nshard list temp -o json",
			max:     1, run: inspect(runShards), related: []string{"table partitions", "shard split"},
		}, {
			use: "shard split <table.shard> [slot]", short: "give the upper half of a shard, or its slots from one on, to a new shard",
			example: "shard split temp.0 --dry-run\nshard split temp.0 4000 --dry-run",
			min:     1, max: 2, run: runShardSplit, changes: true, related: []string{"shard list", "job wait"},
		}, {
			use: "shard lead <table.shard> <node>", short: "move the leader of a shard to a node that has a replica",
			example: "shard lead 1.0 127.0.0.1:34802 --dry-run\nshard lead temp.0 127.0.0.1:34803 --dry-run",
			min:     2, max: 2, run: runLead, changes: true, related: []string{"shard list", "balance"},
		}, {
			use: "shard add <table.shard> <node>", short: "add a replica of a shard on a node",
			example: "shard add 1.0 127.0.0.1:34804 --dry-run\nshard add temp.0 127.0.0.1:34804 --dry-run",
			min:     2, max: 2, run: runAddReplica, changes: true,
		}, {
			use: "shard remove <table.shard> <node>", short: "take the replica of a shard off a node",
			example: "shard remove 1.0 127.0.0.1:34803 --dry-run\nshard remove temp.0 127.0.0.1:34801 --dry-run",
			min:     2, max: 2, run: runRemoveReplica, changes: true,
		}, {
			use: "shard recover <all|table|table.shard>", short: "get shards going that lost their majority for good, or stopped at a log entry; may lose writes",
			example: "shard recover all --dry-run\nshard recover temp.0 --dry-run",
			min:     1, max: 1, run: runRecover, changes: true, related: []string{"ddd_diagnose", "cluster status"},
		},
	}
}

// runShards lists the shards of the named table, or else of the current one. Only without either
// does it list all.
func runShards(ctx context.Context, c *verbRun, a *admin.Admin) error {
	shards, err := c.session.cluster(a).Shards(ctx, c.optional(0, c.session.Table))
	if err != nil {
		return err
	}
	c.columns("shard", "slots", "partitions", "bytes", "leader", "followers", "state")
	for _, s := range shards {
		c.row(s.Name, s.Slots(), s.Partitions, s.Bytes, orNil(s.Leader), s.Followers, s.State)
	}
	return c.done(render.Summary{})
}

// namedShard looks up a shard written as 2.7 or temp.7, within the session's timeout. Table names
// may contain dots, so the last one separates the number.
func (c *verbRun) namedShard(ctx context.Context, a *admin.Admin, name string) (ops.Shard, error) {
	at := strings.LastIndexByte(name, '.')
	if at <= 0 {
		return ops.Shard{}, usagef(quoted(name) + " is no shard; it is written table.shard or table_id.shard, such as temp.0 or 2.0")
	}
	shards, err := c.session.cluster(a).Shards(ctx, name[:at])
	if err != nil {
		return ops.Shard{}, err
	}
	for _, s := range shards {
		if fmt.Sprint(s.Number()) == name[at+1:] {
			return s, nil
		}
	}
	return ops.Shard{}, usagef(fmt.Sprintf("table %s has no shard %s; shard list %s shows them", quoted(name[:at]), name[at+1:], name[:at]))
}

// placeOfShard locates the shard of the first argument. Proposals address partitions, so it is
// represented by the partition at its first slot. The table is found by id, since its name may have
// passed to a new table.
func (c *verbRun) placeOfShard(ctx context.Context, a *admin.Admin) (location, error) {
	s, err := c.namedShard(ctx, a, c.text(0))
	if err != nil {
		return location{}, err
	}
	id, err := partitionID(s.Name)
	if err != nil {
		return location{}, err
	}
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return location{}, err
	}
	at := slices.IndexFunc(tables, func(t admin.Table) bool { return t.ID == id.Table })
	if at < 0 {
		return location{}, errors.New("its table was dropped")
	}
	id.Index = key.PartitionAt(s.FirstSlot, int32(tables[at].Partitions))
	return location{id, "shard " + s.Name, tables[at].Name, s.Leader, s.Followers}, nil
}

// runShardSplit requests a split and does not wait for it. If the answer is lost, the request is
// not repeated; see ops.Repeatable.
func runShardSplit(ctx context.Context, c *verbRun) error {
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		s, err := c.namedShard(ctx, a, c.text(0))
		return plan{act: "split shard " + s.Name, radius: fmt.Sprintf("%s; writes to it pause for a moment", counted(s.Partitions, "partition"))}, err
	}
	return c.change(ctx, look, c.tell("shard.split", c.texts(0)...))
}

// runLead moves the leadership to a follower. Pegasus's protocol has no step for that, so it is
// written as two: the leader steps down, and the follower is promoted.
func runLead(ctx context.Context, c *verbRun) error {
	node := c.text(1)
	return c.propose(ctx, c.placeOfArgument, "move the leader of %s to "+node, func(p location) ([]admin.Step, error) {
		switch {
		case p.leader == node:
			return nil, usagef(node + " leads it already")
		case !slices.Contains(p.followers, node):
			return nil, usagef(node + " has no replica of it to lead with; followers are " + strings.Join(p.followers, ", "))
		}
		return []admin.Step{{Kind: admin.StepUnlead, Target: p.leader, Node: p.leader}, {Kind: admin.StepLead, Target: node, Node: node}}, nil
	})
}

func runAddReplica(ctx context.Context, c *verbRun) error {
	node := c.text(1)
	return c.propose(ctx, c.placeOfArgument, "add a replica of %s on "+node, func(p location) ([]admin.Step, error) {
		if p.leader == node || slices.Contains(p.followers, node) {
			return nil, usagef(node + " has a replica of it already")
		}
		return []admin.Step{{Kind: admin.StepAdd, Target: p.leader, Node: node}}, nil
	})
}

// runRemoveReplica takes a replica off a node. It refuses if the shard lists no follower. That
// check is only for a good message, since the placement may change before the proposal arrives.
func runRemoveReplica(ctx context.Context, c *verbRun) error {
	node := c.text(1)
	return c.propose(ctx, c.placeOfArgument, "remove the replica of %s on "+node, func(p location) ([]admin.Step, error) {
		switch {
		case len(p.followers) == 0:
			return nil, usagef("this is the only replica; it would be lost")
		case p.leader != node && !slices.Contains(p.followers, node):
			return nil, usagef(node + " has no replica of it; shard list shows who has")
		}
		return []admin.Step{{Kind: admin.StepRemove, Target: p.leader, Node: node}}, nil
	})
}
