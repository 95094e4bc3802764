package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// In Pegasus, a replica set is changed by a proposal, which is a list of steps for one partition. Arion
// stores partitions in shards, so a proposal moves the whole shard that holds the partition. Success means
// that the meta servers have accepted the proposal, not that the move is complete.

// ProposalVerbs returns the Pegasus shell's commands for moving the replicas of partitions. These commands
// propose a move, which the meta servers then carry out. If the meta level is "lively", the balancer may undo
// the move.
func ProposalVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "balance", Short: "move a leader or a replica from one node to another (Pegasus shell syntax)",
			Example: "balance -g 1.0 -p move_pri -f 127.0.0.1:34801 -t 127.0.0.1:34802 --dry-run\nbalance -g 1.0 -p copy_sec -f 127.0.0.1:34802 -t 127.0.0.1:34804 --dry-run",
			Flags:   balanceFlags, Run: runBalance, Changes: true, Related: []string{"shard lead", "cluster plan"},
		}, {
			Use: "propose", Short: "send a single step that changes a partition's replicas (Pegasus shell syntax)",
			Example: "propose -g 1.0 -p ADD_SECONDARY -t 127.0.0.1:34801 -n 127.0.0.1:34802 --dry-run\npropose -g 1.0 -p DOWNGRADE_TO_INACTIVE -t 127.0.0.1:34801 -n 127.0.0.1:34803 --dry-run",
			Flags:   proposeFlags, Run: runPropose, Changes: true,
		},
	}
}

// partitionID parses a table id and a partition index separated by a dot, such as "2.7".
func partitionID(text string) (admin.PartitionID, error) {
	table, index, ok := strings.Cut(text, ".")
	t, err := strconv.ParseInt(table, 10, 32)
	i, err2 := strconv.ParseInt(index, 10, 32)
	if !ok || err != nil || err2 != nil || t < 0 || i < 0 {
		return admin.PartitionID{}, cli.Usagef(fmt.Sprintf(
			"%q is not a partition; use table.partition or table_id.partition, such as temp.7 or 2.7; ls shows the ids", text))
	}
	return admin.PartitionID{Table: int32(t), Index: int32(i)}, nil
}

// namedPartition parses a partition that is given by table id, as in "2.7", or by table name, as in "temp.7".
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

// ReplicasOf returns the table that the given partition belongs to, and the current locations of the partition's
// replicas.
func ReplicasOf(ctx context.Context, a *admin.Admin, id admin.PartitionID) (admin.Table, admin.Partition, error) {
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return admin.Table{}, admin.Partition{}, err
	}
	// After a table's partitions have been doubled, its routing id may differ from the id in the table list.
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
			err = cli.Usagef(fmt.Sprintf("table %s has %s, numbered from 0", cli.Quoted(t.Name),
				plural.Count(len(r.Partitions), "partition")))
		}
		if err != nil {
			return t, admin.Partition{}, err
		}
		return t, r.Partitions[id.Index], nil
	}
	return admin.Table{}, admin.Partition{}, cli.Usagef(fmt.Sprintf("there is no table with id %d; ls shows the ids", id.Table))
}

// location is the placement of a partition or shard, together with its name for use in messages.
type location struct {
	admin.Placement
	subject string // for example "shard users.0"
}

func (l location) has(addr string) bool {
	return l.Leader == addr || slices.Contains(l.Followers, addr)
}

// nodeAddr converts a node name typed by the user to the kind of address that the location uses. A shard's
// location lists nodes by name, whereas a partition's location lists them by IP address. If the location already
// contains the typed name, nodeAddr returns that name without a lookup.
func (l location) nodeAddr(ctx context.Context, a *admin.Admin, typed string) (string, error) {
	if l.has(typed) {
		return typed, nil
	}
	n, err := cli.FindNode(ctx, a, typed)
	if l.has(n.Addr) {
		return n.Addr, err
	}
	return n.Name, err
}

func placeOfPartition(ctx context.Context, a *admin.Admin, name string) (location, error) {
	id, err := namedPartition(ctx, a, name)
	if err != nil {
		return location{}, err
	}
	t, p, err := ReplicasOf(ctx, a, id)
	return location{admin.Placement{Partition: id, Table: t.Name, Leader: p.Leader, Followers: p.Followers}, fmt.Sprintf("partition %d.%d", id.Table, id.Index)}, err
}

// explainRefusal adds the reason why a replica cannot be added, for which the reply to a proposal has no field.
func (l location) explainRefusal(ctx context.Context, a *admin.Admin, err error, step admin.Step) error {
	e, ok := errors.AsType[*admin.Error](err)
	if !ok || !cli.Unexplained(e) || step.Kind != admin.StepAdd {
		return err
	}
	e.Hint = step.Node + " already has a replica of the shard"
	if l.has(step.Node) {
		return err
	}
	if node, _ := cli.FindNode(ctx, a, step.Node); node.Unknown { // the refusal matters more than a failed lookup
		e.Hint = step.Node + " is not a node of this cluster; node list shows the nodes"
	} else {
		e.Hint += " that has not caught up, or the shard's replicas are being changed"
	}
	return err
}

const accepted = "the meta servers have accepted the change; shard list shows the progress"

// proposeSteps plans and submits a change to a replica set, and does not wait for the change to complete. The
// "find" callback locates the partition or shard. The "steps" callback computes the steps of the change from the
// current placement. The "what" parameter describes the change to the user; its first %s is replaced by the name
// of the partition or shard.
func proposeSteps(ctx context.Context, c *cli.Run, find func(context.Context, *admin.Admin) (location, error), what string, steps func(location) ([]admin.Step, error)) error {
	var p location
	var todo []admin.Step
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		var err error
		if p, err = find(ctx, a); err != nil {
			return cli.Plan{}, err
		}
		if todo, err = steps(p); err != nil {
			return cli.Plan{}, err
		}
		return cli.Plan{Act: strings.Replace(what, "%s", p.subject, 1), Radius: fmt.Sprintf("table %s, led by %s, %s",
			cli.Quoted(p.Table), p.Leader, plural.Count(len(p.Followers)+1, "replica"))}, nil
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.Propose(ctx, p.Partition, false, todo...); err != nil {
			return p.explainRefusal(ctx, a, err, todo[0])
		}
		return c.Done(cli.SummaryWith(c.Wording(accepted, "send balance proposal result: ERR_OK"), "steps", len(todo)))
	})
}

func balanceFlags(f *pflag.FlagSet) {
	f.StringP("gpid", "g", "", "partition, as table_id.index (required)")
	f.StringP("type", "p", "", "move_pri, copy_pri or copy_sec (required)")
	f.StringP("from", "f", "", "source node (required)")
	f.StringP("to", "t", "", "destination node (required)")
}

// runBalance expands the three kinds of move of the Pegasus shell into steps. move_pri transfers leadership
// to a follower. copy_pri adds a replica and transfers leadership to it. copy_sec moves a follower, adding
// the new replica before removing the old one.
func runBalance(ctx context.Context, c *cli.Run) error {
	if err := c.Need("gpid", "type", "from", "to"); err != nil {
		return err
	}
	from, to := c.FlagText("from"), c.FlagText("to")
	kind := c.FlagText("type")
	if !slices.Contains([]string{"move_pri", "copy_pri", "copy_sec"}, kind) {
		return cli.Usagef(fmt.Sprintf("--type is %q; the choices are move_pri, copy_pri and copy_sec", kind))
	}
	find := func(ctx context.Context, a *admin.Admin) (location, error) {
		at, err := placeOfPartition(ctx, a, c.FlagText("gpid"))
		if err == nil {
			from, err = at.nodeAddr(ctx, a, from)
		}
		if err == nil {
			to, err = at.nodeAddr(ctx, a, to)
		}
		return at, err
	}
	return proposeSteps(ctx, c, find, kind+" of %s from "+from+" on "+to, func(p location) ([]admin.Step, error) {
		follows := slices.Contains(p.Followers, from)
		switch {
		case kind == "copy_sec" && !follows:
			return nil,
				cli.Usagef(from + " is not a follower of this partition; the followers are " + strings.Join(p.Followers, ", "))
		case kind != "copy_sec" && p.Leader != from:
			return nil, cli.Usagef(from + " is not the leader of this partition; the leader is " + p.Leader)
		case kind == "move_pri" && !slices.Contains(p.Followers, to):
			return nil, cli.Usagef(to +
				" has no up-to-date replica of this partition, so it cannot become the leader; the followers are " +
				strings.Join(p.Followers, ", "))
		}
		return balanceSteps(kind, from, to), nil
	})
}

func balanceSteps(kind, from, to string) []admin.Step {
	move := []admin.Step{
		{Kind: admin.StepUnlead, Target: from, Node: from}, {Kind: admin.StepLead, Target: to, Node: to},
	}
	switch kind {
	case "copy_pri":
		return append([]admin.Step{{Kind: admin.StepCopy, Target: from, Node: to}}, move...)
	case "copy_sec":
		return []admin.Step{{Kind: admin.StepCopy, Node: to}, {Kind: admin.StepRemove, Node: from}}
	}
	return move
}

// StepKinds maps Pegasus's proposal types to the corresponding kinds of step.
var StepKinds = map[string]admin.StepKind{
	"ASSIGN_PRIMARY": admin.StepAssign, "UPGRADE_TO_PRIMARY": admin.StepLead, "DOWNGRADE_TO_SECONDARY": admin.StepUnlead,
	"ADD_SECONDARY": admin.StepAdd, "ADD_SECONDARY_FOR_LB": admin.StepCopy, "DOWNGRADE_TO_INACTIVE": admin.StepRemove,
}

func proposeFlags(f *pflag.FlagSet) {
	f.BoolP("force", "f", false, "send the step even if other steps are in progress")
	f.StringP("gpid", "g", "", "partition, as table_id.index (required)")
	f.StringP("type", "p", "", "ASSIGN_PRIMARY, UPGRADE_TO_PRIMARY, DOWNGRADE_TO_SECONDARY, ADD_SECONDARY, DOWNGRADE_TO_INACTIVE (required)")
	f.StringP("target", "t", "", "node that executes the step (required)")
	f.StringP("node", "n", "", "node that the step applies to (required)")
}

// runPropose sends a single step exactly as specified. Unlike runBalance, it does not check the current
// placement first.
func runPropose(ctx context.Context, c *cli.Run) error {
	if err := c.Need("gpid", "type", "target", "node"); err != nil {
		return err
	}
	id, err := partitionID(c.FlagText("gpid"))
	if err != nil {
		return err
	}
	name := strings.TrimPrefix(c.FlagText("type"), "CT_")
	kind, ok := StepKinds[name]
	if !ok {
		return cli.Usagef(fmt.Sprintf("--type is %q; see help propose for the valid types", name))
	}
	step := admin.Step{Kind: kind, Target: c.FlagText("target"), Node: c.FlagText("node")}
	p := cli.Plan{Act: fmt.Sprintf("propose %s of partition %d.%d on %s to %s", name, id.Table, id.Index, step.Node, step.Target)}
	return dryrun.Change(ctx, c, dryrun.Fixed(p), func(ctx context.Context, a *admin.Admin) error {
		for _, typed := range []*string{&step.Target, &step.Node} {
			if cli.IsNodeID(*typed) { // proposals cannot carry node ids, only addresses
				n, err := cli.FindNode(ctx, a, *typed)
				if err != nil {
					return err
				}
				*typed = n.Name
			}
		}
		if err := a.Propose(ctx, id, c.FlagOn("force"), step); err != nil {
			return err
		}
		return c.Done(render.Summary{Text: c.Wording(accepted, "send proposal response: ERR_OK")})
	})
}
