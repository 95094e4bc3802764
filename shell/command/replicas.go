package command

import (
	"context"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// radius describes the size of a table for a plan. The byte count is omitted if it cannot be
// obtained, so that this never prevents the command itself.
func radius(ctx context.Context, a *admin.Admin, t admin.Table) string {
	text := fmt.Sprintf("%s of %s", counted(t.Partitions, "partition"), counted(t.Replicas, "replica"))
	nodes, err := survey.Nodes(ctx, a, survey.Detail{})
	if err != nil {
		return text
	}
	if size, told := ops.Sizes(nodes)[t.ID]; told {
		text += ", about " + render.HumanBytes(size.Total().Bytes)
	}
	return text
}

// runReplicaCount shows or sets the wanted number of replicas; the meta servers add or remove them
// afterwards. Only a reduction must be confirmed at the prompt.
func runReplicaCount(ctx context.Context, c *verbRun) error {
	table := c.text(0)
	if len(c.args) == 1 {
		return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			n, err := a.ReplicaCount(ctx, table)
			if err != nil {
				return err
			}
			p := c.properties()
			p.add("table", table)
			p.add("replicas", n)
			return p.done()
		})
	}
	n, err := strconv.Atoi(c.text(1))
	if err != nil || n < 1 {
		return usagef(fmt.Sprintf("%q is not a number of replicas", c.text(1)))
	}
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return plan{}, err
		}
		p := plan{act: fmt.Sprintf("change the replicas of table %s from %d to %d", quoted(table), t.Replicas, n), radius: radius(ctx, a, t)}
		if n < t.Replicas {
			p.object = table
		}
		return p, nil
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		old, err := a.SetReplicaCount(ctx, table, n)
		if err != nil {
			return err
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("replicas of %s: from %d to %d; the replicas follow, table partitions %s shows how far", quoted(table), old, n, table),
			Fields: []render.Field{{Name: "from", Value: old}, {Name: "to", Value: n}},
		})
	})
}

func runIdempotent(ctx context.Context, c *verbRun) error {
	if len(c.args) == 2 {
		on, err := strconv.ParseBool(c.text(1))
		if err != nil {
			return usagef(fmt.Sprintf("%q is neither true nor false", c.text(1)))
		}
		return c.setIdempotent(ctx, on)
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		on, err := a.AtomicIdempotent(ctx, c.text(0))
		if err != nil {
			return err
		}
		p := c.properties()
		p.add("table", c.text(0))
		p.add("atomic_idempotent", on)
		return p.done()
	})
}

func runIdempotentOn(ctx context.Context, c *verbRun) error  { return c.setIdempotent(ctx, true) }
func runIdempotentOff(ctx context.Context, c *verbRun) error { return c.setIdempotent(ctx, false) }

func (c *verbRun) setIdempotent(ctx context.Context, on bool) error {
	if err := c.needsTable(ctx, c.text(0)); err != nil {
		return err
	}
	act := fmt.Sprintf("set atomic_idempotent of table %s to %t", quoted(c.text(0)), on)
	if allowed, err := c.proceed(plan{act: act}); !allowed {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		was, err := a.AtomicIdempotent(ctx, c.text(0))
		if err != nil {
			return err
		}
		if err := a.SetAtomicIdempotent(ctx, c.text(0), on); err != nil {
			return err
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("atomic_idempotent of %s: from %t to %t", quoted(c.text(0)), was, on),
			Fields: []render.Field{{Name: "from", Value: was}, {Name: "to", Value: on}},
		})
	})
}
