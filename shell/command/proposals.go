package command

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// A proposal is Pegasus's way to change a replica set: a list of steps for one partition. Arion
// stores partitions in shards, so a proposal moves the whole shard that holds the partition.
// Success means that the meta servers have accepted it, not that the move is complete.

// proposalVerbs are the Pegasus shell's words for changing where partitions live. The
// meta servers carry a proposal out; at level lively the balancer may undo it.
func proposalVerbs() []verb {
	return []verb{
		{
			use: "balance", short: "move a leader or a replica from one node to another, as the Pegasus shell has it",
			example: "balance -g 1.0 -p move_pri -f 127.0.0.1:34801 -t 127.0.0.1:34802 --dry-run\nbalance -g 1.0 -p copy_sec -f 127.0.0.1:34802 -t 127.0.0.1:34804 --dry-run",
			flags:   balanceFlags, run: runBalance, changes: true, related: []string{"shard lead", "cluster plan"},
		}, {
			use: "propose", short: "send one step of a proposal, as the Pegasus shell has it",
			example: "propose -g 1.0 -p ADD_SECONDARY -t 127.0.0.1:34801 -n 127.0.0.1:34802 --dry-run\npropose -g 1.0 -p DOWNGRADE_TO_INACTIVE -t 127.0.0.1:34801 -n 127.0.0.1:34803 --dry-run",
			flags:   proposeFlags, run: runPropose, changes: true,
		},
	}
}

// partitionID reads 2.7: table id and partition.
func partitionID(text string) (admin.PartitionID, error) {
	table, index, ok := strings.Cut(text, ".")
	t, err := strconv.ParseInt(table, 10, 32)
	i, err2 := strconv.ParseInt(index, 10, 32)
	if !ok || err != nil || err2 != nil || t < 0 || i < 0 {
		return admin.PartitionID{}, usagef(fmt.Sprintf("%q is no partition; it is written table.partition or table_id.partition, such as temp.7 or 2.7; ls shows the ids", text))
	}
	return admin.PartitionID{Table: int32(t), Index: int32(i)}, nil
}

// namedPartition reads 2.7 or temp.7.
func namedPartition(ctx context.Context, a *admin.Admin, text string) (admin.PartitionID, error) {
	id, err := partitionID(text)
	dot := strings.LastIndexByte(text, '.')
	if err == nil || dot <= 0 {
		return id, err
	}
	index, no := strconv.ParseInt(text[dot+1:], 10, 32)
	if no != nil || index < 0 {
		return id, err
	}
	t, err := a.GetTable(ctx, text[:dot])
	return admin.PartitionID{Table: t.ID, Index: int32(index)}, err
}

// replicasOf finds the table and the present place of a partition.
func replicasOf(ctx context.Context, a *admin.Admin, id admin.PartitionID) (admin.Table, admin.Partition, error) {
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return admin.Table{}, admin.Partition{}, err
	}
	// An id that no table has in the list may be that of its routes, after a doubling.
	listed := slices.ContainsFunc(tables, func(t admin.Table) bool { return t.ID == id.Table })
	for _, t := range tables {
		if listed && t.ID != id.Table {
			continue
		}
		r, err := a.QueryTable(ctx, t.Name)
		if err == nil && !listed && r.ID != id.Table {
			continue
		}
		if err == nil && int(id.Index) >= len(r.Partitions) {
			err = usagef(fmt.Sprintf("table %s has %s, counted from 0", quoted(t.Name), counted(len(r.Partitions), "partition")))
		}
		if err != nil {
			return t, admin.Partition{}, err
		}
		return t, r.Partitions[id.Index], nil
	}
	return admin.Table{}, admin.Partition{}, usagef(fmt.Sprintf("there is no table with id %d; ls shows the ids", id.Table))
}

// location is where a partition or a shard lives, and what proposals call it.
type location struct {
	id        admin.PartitionID
	subject   string // "shard 1.0"
	table     string
	leader    string
	followers []string
}

func placeOfPartition(ctx context.Context, a *admin.Admin, name string) (location, error) {
	id, err := namedPartition(ctx, a, name)
	if err != nil {
		return location{}, err
	}
	t, p, err := replicasOf(ctx, a, id)
	return location{id, fmt.Sprintf("partition %d.%d", id.Table, id.Index), t.Name, p.Leader, p.Followers}, err
}

// propose plans and submits a change to a replica set. find locates the partition or shard, and
// steps derives the proposal from its current placement. what is a format with one %s for its name.
// The verb does not poll for the completion of the steps.
func (c *verbRun) propose(ctx context.Context, find func(context.Context, *admin.Admin) (location, error), what string, steps func(location) ([]admin.Step, error)) error {
	var p location
	var todo []admin.Step
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		var err error
		if p, err = find(ctx, a); err != nil {
			return plan{}, err
		}
		if todo, err = steps(p); err != nil {
			return plan{}, err
		}
		return plan{act: fmt.Sprintf(what, p.subject), radius: fmt.Sprintf("table %s, led by %s, %s", quoted(p.table), p.leader, counted(len(p.followers)+1, "replica"))}, nil
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.Propose(ctx, p.id, false, todo...); err != nil {
			return err
		}
		return c.done(render.Summary{Text: "send balance proposal result: ERR_OK", Fields: []render.Field{{Name: "steps", Value: len(todo)}}})
	})
}

func balanceFlags(f *pflag.FlagSet) {
	f.StringP("gpid", "g", "", "partition, table_id.index (required)")
	f.StringP("type", "p", "", "move_pri, copy_pri or copy_sec (required)")
	f.StringP("from", "f", "", "node it leaves (required)")
	f.StringP("to", "t", "", "node it comes to (required)")
}

// runBalance expands the three moves of the Pegasus shell into steps. move_pri passes the
// leadership to a follower, copy_pri does so to a new replica, and copy_sec moves a follower,
// adding the new replica before it removes the old.
func runBalance(ctx context.Context, c *verbRun) error {
	if err := c.need("gpid", "type", "from", "to"); err != nil {
		return err
	}
	from, to := c.flagText("from"), c.flagText("to")
	move := []admin.Step{{Kind: admin.StepUnlead, Target: from, Node: from}, {Kind: admin.StepLead, Target: to, Node: to}}
	var steps []admin.Step
	kind := c.flagText("type")
	switch kind {
	case "move_pri":
		steps = move
	case "copy_pri":
		steps = append([]admin.Step{{Kind: admin.StepCopy, Target: from, Node: to}}, move...)
	case "copy_sec":
		steps = []admin.Step{{Kind: admin.StepCopy, Node: to}, {Kind: admin.StepRemove, Node: from}}
	default:
		return usagef(fmt.Sprintf("--type is %q; known are move_pri, copy_pri and copy_sec", kind))
	}
	find := func(ctx context.Context, a *admin.Admin) (location, error) {
		return placeOfPartition(ctx, a, c.flagText("gpid"))
	}
	return c.propose(ctx, find, kind+" of %s from "+from+" on "+to, func(p location) ([]admin.Step, error) {
		follows := slices.Contains(p.followers, from)
		switch {
		case kind == "copy_sec" && !follows:
			return nil, usagef(from + " has no follower of it; followers are " + strings.Join(p.followers, ", "))
		case kind != "copy_sec" && p.leader != from:
			return nil, usagef(from + " does not lead it; the leader is " + p.leader)
		case kind == "move_pri" && !slices.Contains(p.followers, to):
			return nil, usagef(to + " has no replica of it to lead with; followers are " + strings.Join(p.followers, ", "))
		}
		return steps, nil
	})
}

var stepKinds = map[string]admin.StepKind{
	"ASSIGN_PRIMARY": admin.StepAssign, "UPGRADE_TO_PRIMARY": admin.StepLead, "DOWNGRADE_TO_SECONDARY": admin.StepUnlead,
	"ADD_SECONDARY": admin.StepAdd, "ADD_SECONDARY_FOR_LB": admin.StepCopy, "DOWNGRADE_TO_INACTIVE": admin.StepRemove,
}

func proposeFlags(f *pflag.FlagSet) {
	f.BoolP("force", "f", false, "although other steps are under way")
	f.StringP("gpid", "g", "", "partition, table_id.index (required)")
	f.StringP("type", "p", "", "ASSIGN_PRIMARY, UPGRADE_TO_PRIMARY, DOWNGRADE_TO_SECONDARY, ADD_SECONDARY, DOWNGRADE_TO_INACTIVE (required)")
	f.StringP("target", "t", "", "node that carries it out (required)")
	f.StringP("node", "n", "", "node that it is about (required)")
}

// runPropose sends one step as it is given. Unlike runBalance it does not check the placement
// first.
func runPropose(ctx context.Context, c *verbRun) error {
	if err := c.need("gpid", "type", "target", "node"); err != nil {
		return err
	}
	id, err := partitionID(c.flagText("gpid"))
	if err != nil {
		return err
	}
	name := strings.TrimPrefix(c.flagText("type"), "CT_")
	kind, ok := stepKinds[name]
	if !ok {
		return usagef(fmt.Sprintf("--type is %q; help propose lists them", name))
	}
	step := admin.Step{Kind: kind, Target: c.flagText("target"), Node: c.flagText("node")}
	p := plan{act: fmt.Sprintf("propose %s of partition %d.%d on %s to %s", name, id.Table, id.Index, step.Node, step.Target)}
	return c.change(ctx, p.fixed, func(ctx context.Context, a *admin.Admin) error {
		if err := a.Propose(ctx, id, c.flagOn("force"), step); err != nil {
			return err
		}
		return c.done(render.Summary{Text: "send proposal response: ERR_OK"})
	})
}
