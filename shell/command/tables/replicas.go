package tables

import (
	"context"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// Radius describes the size of a table for use in a plan. The byte count is omitted if it cannot be obtained,
// so that a failure here never blocks the command itself.
func Radius(ctx context.Context, a *admin.Admin, t admin.Table) string {
	text := fmt.Sprintf("%s of %s", plural.Count(t.Partitions, "partition"), plural.Count(t.Replicas, "replica"))
	nodes, err := a.NodeReports(ctx, admin.Detail{})
	if err != nil {
		return text
	}
	if size, told := ops.Sizes(nodes)[t.ID]; told {
		text += ", about " + render.HumanBytes(size.Total().Bytes)
	}
	return text
}

// runReplicaCount shows or sets a table's replication factor. The meta servers add or remove replicas in the
// background afterwards. Only a reduction needs confirmation at the prompt.
func runReplicaCount(ctx context.Context, c *cli.Run) error {
	table := c.Text(0)
	if len(c.Args) == 1 {
		return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			n, err := a.ReplicaCount(ctx, table)
			if err != nil {
				return err
			}
			p := c.Properties()
			p.Add("table", table)
			p.Add("replicas", n)
			return p.Done()
		})
	}
	n, err := strconv.Atoi(c.Text(1))
	if err != nil || n < 1 {
		return cli.Usagef(fmt.Sprintf("%q is not a valid number of replicas", c.Text(1)))
	}
	look := cli.TablePlan(table, func(ctx context.Context, a *admin.Admin, t admin.Table) cli.Plan {
		p := cli.Plan{Act: fmt.Sprintf("change the replica count of table %s from %d to %d", cli.Quoted(table), t.Replicas,
			n), Radius: Radius(ctx, a, t)}
		if n < t.Replicas {
			p.Object = table
		}
		return p
	})
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		old, err := a.SetReplicaCount(ctx, table, n)
		if err != nil {
			return err
		}
		return c.Done(render.Summary{
			Text:   fmt.Sprintf("replicas of %s: from %d to %d; cluster status shows the progress", cli.Quoted(table), old, n),
			Fields: []render.Field{{Name: "from", Value: old}, {Name: "to", Value: n}},
		})
	})
}

func runIdempotent(ctx context.Context, c *cli.Run) error {
	if len(c.Args) == 2 {
		on, err := strconv.ParseBool(c.Text(1))
		if err != nil {
			return cli.Usagef(fmt.Sprintf("%q is neither true nor false", c.Text(1)))
		}
		return setIdempotent(ctx, c, on)
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		on, err := a.AtomicIdempotent(ctx, c.Text(0))
		if err != nil {
			return err
		}
		p := c.Properties()
		p.Add("table", c.Text(0))
		p.Add("atomic_idempotent", on)
		return p.Done()
	})
}

func switchIdempotent(on bool) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error { return setIdempotent(ctx, c, on) }
}

func setIdempotent(ctx context.Context, c *cli.Run, on bool) error {
	act := fmt.Sprintf("set atomic_idempotent of table %s to %t", cli.Quoted(c.Text(0)), on)
	return dryrun.Change(ctx, c, dryrun.Fixed(cli.Plan{Act: act}), func(ctx context.Context, a *admin.Admin) error {
		was, err := a.AtomicIdempotent(ctx, c.Text(0))
		if err != nil {
			return err
		}
		if err := a.SetAtomicIdempotent(ctx, c.Text(0), on); err != nil {
			return err
		}
		return c.Done(render.Summary{
			Text:   fmt.Sprintf("atomic_idempotent of %s: from %t to %t", cli.Quoted(c.Text(0)), was, on),
			Fields: []render.Field{{Name: "from", Value: was}, {Name: "to", Value: on}},
		})
	})
}
