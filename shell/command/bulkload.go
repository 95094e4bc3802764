package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// A table has at most one bulk load, recorded in its setting setting.BulkLoadName. The replicas
// first stage the files and then ingest them; ops.SumLoad says when each phase is complete. The
// record outlives the load, until bulk_load clear or the next start, so that its result can still
// be shown.

// bulkLoadVerbs bring the files that pegasus-spark writes into tables.
func bulkLoadVerbs() []verb {
	return []verb{
		{
			use: "bulk_load start <table> <from>", short: "load a folder that pegasus-spark has written, while the table serves",
			example: "bulk_load start temp file:loads/onebox/temp --dry-run\nbulk_load start temp s3://bucket/loads/onebox/temp --wait --dry-run",
			aliases: []string{"start_bulk_load"}, min: 2, max: 2, flags: bulkLoadFlags, run: runStartLoad, changes: true, related: []string{"bulk_load status", "import"},
		}, {
			use: "bulk_load status [table]", short: "show how far bulk loads are, or how the last ones ended",
			example: "bulk_load status\nbulk_load status temp -o json",
			aliases: []string{"query_bulk_load_status", "bulk_load query"}, max: 1, run: inspect(runLoadStatus),
		}, {
			use: "bulk_load pause <table>", short: "load no more records for now",
			example: "bulk_load pause temp --dry-run\nbulk_load pause temp --dry-run -o json",
			aliases: []string{"pause_bulk_load"}, min: 1, max: 1, run: runControlLoad("pause", admin.LoadPause), changes: true,
		}, {
			use: "bulk_load resume <table>", short: "go on with a paused bulk load",
			example: "bulk_load resume temp --dry-run\nbulk_load resume temp --dry-run -o json",
			aliases: []string{"restart_bulk_load", "bulk_load restart"}, min: 1, max: 1, run: runControlLoad("resume", admin.LoadResume), changes: true,
		}, {
			use: "bulk_load cancel <table>", short: "end a bulk load; once records are in the table only with --forced, and they stay",
			example: "bulk_load cancel temp --dry-run\nbulk_load cancel temp --forced --dry-run",
			aliases: []string{"cancel_bulk_load"}, min: 1, max: 1, flags: cancelLoadFlags, run: runCancelLoad, changes: true,
		}, {
			use: "bulk_load clear <table>", short: "forget how the last bulk load has ended",
			example: "bulk_load clear temp --dry-run\nbulk_load clear temp --dry-run -o json",
			aliases: []string{"clear_bulk_load"}, min: 1, max: 1, run: runClearLoad, changes: true,
		},
	}
}

func bulkLoadFlags(f *pflag.FlagSet) {
	f.Int("data_version", 1, "form of the values in the files; 0 for files made for Pegasus 1.x")
	f.BoolP("wait", "w", false, "wait until it has ended, showing how far it is")
}

func cancelLoadFlags(f *pflag.FlagSet) {
	f.Bool("forced", false, "also if a part of the records is loaded")
}

// loadPlan is the plan of a change to the bulk load of the table that the first argument names.
func (c *verbRun) loadPlan(act string) func(context.Context, *admin.Admin) (plan, error) {
	return func(ctx context.Context, a *admin.Admin) (plan, error) {
		_, err := a.GetTable(ctx, c.text(0))
		return plan{act: act + " table " + quoted(c.text(0))}, err
	}
}

// runStartLoad sends only the URL: the servers read the files, so the shell needs no access to
// them. A dry run checks the table but not the folder.
func runStartLoad(ctx context.Context, c *verbRun) error {
	table := c.text(0)
	l := setting.BulkLoad{URL: c.text(1), DataVersion: c.flagInt("data_version")}
	if l.DataVersion != 0 && l.DataVersion != 1 {
		return usagef("--data_version is 0 or 1")
	}
	return c.changeFor(ctx, jobWait, c.loadPlan("load "+l.URL+" into"), func(ctx context.Context, a *admin.Admin) error {
		if _, err := c.meta(ctx, "bulk_load.start", table, l.String()); err != nil {
			return err
		}
		if !c.flagOn("wait") {
			return c.done(render.Summary{Text: "table " + quoted(table) + " is being loaded; bulk_load status shows how far it is"})
		}
		if err := c.waitFor(ctx, a, "bulk_load", table); err != nil {
			return err
		}
		return c.done(render.Summary{Text: "table " + quoted(table) + " is loaded"})
	})
}

// loadJob gives the running load of a table, or nil. It is an error that the last one did not succeed,
// so that whoever waits for it is told.
func (c *verbRun) loadJob(ctx context.Context, a *admin.Admin, table string) (*ops.Job, error) {
	all, err := c.session.cluster(a).BulkLoads(ctx)
	i := slices.IndexFunc(all, func(l ops.TableLoad) bool { return l.Table == table })
	switch {
	case err != nil:
		return nil, err
	case i < 0:
		return nil, &refusal{code: "NOT_FOUND", what: "table " + quoted(table) + " has no bulk load", try: "bulk_load status lists them", exit: ExitNotFound}
	case all[i].Load.Running():
		return new(all[i].Job()), nil
	case all[i].Load.State == setting.LoadSucceeded:
		return nil, nil
	}
	what := strings.TrimSuffix(fmt.Sprintf("load %s: %s", all[i].State(), all[i].Trouble), ": ")
	return nil, fmt.Errorf("%s; bulk_load start begins anew", what)
}

func runLoadStatus(ctx context.Context, c *verbRun, a *admin.Admin) error {
	all, err := c.session.cluster(a).BulkLoads(ctx)
	if err == nil && len(c.args) > 0 {
		_, err = a.GetTable(ctx, c.text(0)) // a misspelt name is not a table without a load
	}
	if err != nil {
		return err
	}
	c.columns("table", "from", "state", "percent", "trouble")
	for _, l := range all {
		if l.Table != c.optional(0, l.Table) {
			continue
		}
		c.row(l.Table, strings.TrimSuffix(l.Load.URL+"/"+l.Load.Dir, "/"), l.State(), percentCell(l.Percent), orNil(l.Trouble))
	}
	return c.done(render.Summary{})
}

// runControlLoad makes the run function of a verb that sends one order. The meta servers decide
// whether the state of the load allows it.
func runControlLoad(act string, order admin.LoadOrder) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		return c.change(ctx, c.loadPlan(act+" the bulk load of"), func(ctx context.Context, a *admin.Admin) error {
			if err := a.ControlBulkLoad(ctx, c.text(0), order); err != nil {
				return err
			}
			return c.ok()
		})
	}
}

func runCancelLoad(ctx context.Context, c *verbRun) error {
	if c.flagOn("forced") {
		return runControlLoad("cancel", admin.LoadForceCancel)(ctx, c)
	}
	return runControlLoad("cancel", admin.LoadCancel)(ctx, c)
}

func runClearLoad(ctx context.Context, c *verbRun) error {
	return c.change(ctx, c.loadPlan("forget the last bulk load of"), func(ctx context.Context, a *admin.Admin) error {
		if err := a.ClearBulkLoad(ctx, c.text(0)); err != nil {
			return err
		}
		return c.ok()
	})
}
