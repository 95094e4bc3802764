package bulk

import (
	"context"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// LoadVerbs returns the commands that bulk load files written by pegasus-spark.
func LoadVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "bulk_load start <table> <from>", Short: "load a directory written by pegasus-spark; the table stays available",
			Example: "bulk_load start temp file:loads/onebox/temp --dry-run\nbulk_load start temp s3://bucket/loads/onebox/temp --wait --dry-run",
			Aliases: []string{"start_bulk_load"}, Min: 2, Max: 2, Flags: bulkLoadFlags, Run: runStartLoad,
			Copies: true, Changes: true, Related: []string{"bulk_load status", "import"},
		}, {
			Use:     "bulk_load status [table]",
			Short:   "show the progress of running bulk loads and the result of each table's last load",
			Example: "bulk_load status\nbulk_load status temp -o json",
			Aliases: []string{"query_bulk_load_status", "bulk_load query"}, Max: 1, Run: cli.Inspect(runLoadStatus),
		}, {
			Use: "bulk_load pause <table>", Short: "pause a bulk load",
			Example: "bulk_load pause temp --dry-run\nbulk_load pause temp --dry-run -o json",
			Aliases: []string{"pause_bulk_load"}, Min: 1, Max: 1, Run: runControlLoad("pause", admin.LoadPause), Changes: true,
		}, {
			Use: "bulk_load resume <table>", Short: "resume a paused bulk load",
			Example: "bulk_load resume temp --dry-run\nbulk_load resume temp --dry-run -o json",
			Aliases: []string{"restart_bulk_load", "bulk_load restart"}, Min: 1, Max: 1, Run: runControlLoad("resume", admin.LoadResume), Changes: true,
		}, {
			Use:     "bulk_load cancel <table>",
			Short:   "cancel a bulk load; needs --forced once records have been loaded, and those records are kept",
			Example: "bulk_load cancel temp --dry-run\nbulk_load cancel temp --forced --dry-run",
			Aliases: []string{"cancel_bulk_load"}, Min: 1, Max: 1, Flags: cancelLoadFlags, Run: runCancelLoad, Changes: true,
		}, {
			Use: "bulk_load clear <table>", Short: "clear the result of the last bulk load",
			Example: "bulk_load clear temp --dry-run\nbulk_load clear temp --dry-run -o json",
			Aliases: []string{"clear_bulk_load"}, Min: 1, Max: 1, Run: runClearLoad, Changes: true,
		},
	}
}

func bulkLoadFlags(f *pflag.FlagSet) {
	f.Int("data_version", 1, "version of the value format in the files; use 0 for files generated for Pegasus 1.x")
	f.BoolP("wait", "w", false, "wait until the load has finished, and show progress")
}

func cancelLoadFlags(f *pflag.FlagSet) {
	f.Bool("forced", false, "cancel even if some records have already been loaded")
}

// loadPlan returns the planning function for a bulk load command whose first argument is the table name.
func loadPlan(c *cli.Run, act string) func(context.Context, *admin.Admin) (cli.Plan, error) {
	return func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		_, err := a.GetTable(ctx, c.Text(0))
		return cli.Plan{Act: act + " table " + cli.Quoted(c.Text(0)), Unchecked: "the files, and the state of an earlier load"}, err
	}
}

// runStartLoad sends only the URL: the servers read the files, so the shell needs no access to
// them. A dry run checks the table but not the folder.
func runStartLoad(ctx context.Context, c *cli.Run) error {
	table := c.Text(0)
	l := setting.BulkLoad{URL: c.Text(1), DataVersion: c.FlagInt("data_version")}
	if l.DataVersion != 0 && l.DataVersion != 1 {
		return cli.Usagef("--data_version must be 0 or 1")
	}
	return c.ChangeFor(ctx, cli.JobWait, loadPlan(c, "load "+l.URL+" into"), func(ctx context.Context, a *admin.Admin) error {
		if err := a.StartBulkLoad(ctx, table, l.URL, l.DataVersion); err != nil {
			return err
		}
		if !c.FlagOn("wait") {
			return c.Done(render.Summary{Text: "table " + cli.Quoted(table) + " is being loaded; bulk_load status shows the progress"})
		}
		if err := a.WaitStarted(ctx, admin.JobBulkLoad, table); err != nil {
			return err
		}
		return c.Done(render.Summary{Text: "table " + cli.Quoted(table) + " is loaded"})
	})
}

func runLoadStatus(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	all, err := a.BulkLoads(ctx)
	if err == nil && len(c.Args) > 0 {
		_, err = a.GetTable(ctx, c.Text(0)) // report a misspelt table name instead of an empty list
	}
	if err != nil {
		return err
	}
	c.Columns("table", "from", "state", "percent", "trouble")
	for _, l := range all {
		if l.Table != c.Optional(0, l.Table) {
			continue
		}
		c.Row(l.Table, strings.TrimSuffix(l.Load.URL+"/"+l.Load.Dir, "/"), l.State(), cli.PercentCell(l.Percent), cli.OrNil(l.Trouble))
	}
	return c.Done(render.Summary{})
}

// runControlLoad returns the run function of a command that sends a control request, such as pause, for a
// bulk load. The meta servers check whether the load's current state allows the request.
func runControlLoad(act string, order admin.LoadOrder) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		return c.Change(ctx, loadPlan(c, act+" the bulk load of"), func(ctx context.Context, a *admin.Admin) error {
			if err := a.ControlBulkLoad(ctx, c.Text(0), order); err != nil {
				return err
			}
			return c.Ok()
		})
	}
}

func runCancelLoad(ctx context.Context, c *cli.Run) error {
	if c.FlagOn("forced") {
		return runControlLoad("cancel", admin.LoadForceCancel)(ctx, c)
	}
	return runControlLoad("cancel", admin.LoadCancel)(ctx, c)
}

func runClearLoad(ctx context.Context, c *cli.Run) error {
	return c.Change(ctx, loadPlan(c, "clear the result of the last bulk load of"),
		func(ctx context.Context, a *admin.Admin) error {
			if err := a.ClearBulkLoad(ctx, c.Text(0)); err != nil {
				return err
			}
			return c.Ok()
		})
}
