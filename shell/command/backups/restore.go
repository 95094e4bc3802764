package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// runRestore plans a restore, shows the plan and executes it.
func runRestore(ctx context.Context, c *cli.Run) error {
	o, err := restoreOptions(c)
	if err != nil {
		return err
	}
	awaitArchive(ctx, c, o)
	var restore *admin.RestorePlan
	// Planning makes several calls per table, so the session's timeout applies to each call and not to the
	// whole step.
	if err := c.AdministerFor(ctx, cli.JobWait, func(ctx context.Context, a *admin.Admin) (err error) {
		restore, err = a.PlanRestore(ctx, o)
		return err
	}); err != nil {
		return err
	}
	look := func(context.Context, *admin.Admin) (cli.Plan, error) { return describeRestore(o, restore), nil }
	return c.ChangeFor(ctx, cli.JobWait, look, func(ctx context.Context, a *admin.Admin) error {
		err := a.Restore(ctx, restore, c.FlagOn("wait"))
		if errors.Is(err, admin.ErrIncomplete) {
			for _, line := range restore.Report() { // printed even with --quiet, like the error
				_, _ = fmt.Fprintln(c.Session.Printer.Err, render.SafeText(line))
			}
		}
		if err != nil {
			return err
		}
		return restored(c, o, restore)
	})
}

func restoreOptions(c *cli.Run) (o admin.RestoreOptions, err error) {
	o = admin.RestoreOptions{
		From: c.Text(0), Table: c.Text(1), As: c.FlagText("as"), Backup: c.FlagText("backup"), Latest: c.FlagText("until") == "latest",
		Users: c.FlagOn("users"), Replicas: c.FlagInt("replica_count"), DryRun: c.FlagOn("dry_run"),
		ClearTTL: c.FlagOn("clear_ttl"),
	}
	if c.Flags.Changed("extend_ttl") {
		o.ExtendTTL, err = cli.TTL("--extend_ttl", c.FlagText("extend_ttl"))
		if o.ExtendTTL == 0 || err != nil {
			return o, cmp.Or(err, cli.Usagef("--extend_ttl must be at least one second"))
		}
	}
	if o.Table == "all" {
		o.Table, o.All = "", true
	}
	if err = cmp.Or(c.RefuseEmpty("backup", "as", "until"), o.Check()); err == nil && c.FlagText("until") != "" && !o.Latest {
		o.Until, err = c.Moment("until")
	}
	return o, err
}

// momentText formats t with millisecond precision, so that the result can be passed to --until.
func momentText(t time.Time) string {
	return t.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
}

func describeRestore(o admin.RestoreOptions, r *admin.RestorePlan) cli.Plan {
	var names, ids []string
	size := int64(0)
	for _, t := range r.Tables {
		if names, size = append(names, t.SavedAs), size+t.Bytes; !slices.Contains(ids, t.Backup) {
			ids = append(ids, t.Backup)
		}
	}
	p := cli.Plan{Act: fmt.Sprintf("restore %s from backup %s", strings.Join(names, ", "), strings.Join(ids, ", ")),
		Radius: fmt.Sprintf("%d bytes per replica", size)}
	if o.As != "" {
		p.Act += " as " + cli.Quoted(o.As)
	}
	if o.Users {
		p.Act += ", and " + orNothing(r.NewUsers)
		p.Radius += "; left unchanged: " + orNothing(r.TakenUsers)
	}
	if p.Radius += "\n" + strings.Join(append(r.Report(), r.Details...), "\n"); !o.Until.IsZero() {
		p.Act += " as of " + momentText(o.Until)
	}
	return p
}

func orNothing(names []string) string { return cmp.Or(strings.Join(names, ", "), "no users or roles") }

// restored prints the summary of a restore that has started or completed.
func restored(c *cli.Run, o admin.RestoreOptions, r *admin.RestorePlan) error {
	var tables []map[string]string
	for _, t := range r.Tables {
		table := map[string]string{"table": t.Name, "saved_as": t.SavedAs, "backup": t.Backup}
		if !t.Until.IsZero() {
			table["until"] = momentText(t.Until)
		}
		tables = append(tables, table)
	}
	text := "job list shows the progress"
	if c.FlagOn("wait") {
		text = "restored"
	}
	if !c.Session.Printer.Quiet || o.Latest || !o.Until.IsZero() || len(r.Notes) > 0 {
		text = strings.Join(append(r.Report(), text), "\n")
	}
	return c.Done(render.Summary{Text: text, Fields: []render.Field{{Name: "tables", Value: tables}, {Name: "notes", Value: append([]string{}, r.Notes...)}}})
}
