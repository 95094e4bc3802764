package indexes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/optionalreply"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/command/tables"
	"github.com/arionkv/arion/shell/render"
)

// Verbs returns the commands that create, list, drop and verify indexes.
func Verbs() []cli.Verb {
	return []cli.Verb{{
		Use:   "index create <table> <name> <path> [path ...]",
		Short: "create an index on up to four fields of a table's JSON values, and wait until it is built",
		Details: "A query uses the index for equality on the leading paths, and for a range or an order on the next " +
			"path.\nRecords without the first path are not indexed. The path $value is the whole value.\ntags[*] indexes " +
			"each element of an array, and nocase(email) indexes text case-insensitively.",
		Example: "index create orders by_status status placed_at\nindex create orders by_city address.city --prefix profile --no_wait",
		Min:     3, Max: cli.Unlimited, Changes: true, Writes: true, Flags: createFlags, Run: runCreate,
		Related: []string{"query", "index list", "job wait"},
	}, {
		Use: "index list [table]", Short: "list the indexes of a table, with their state, size and use",
		Example: "index list\nindex list orders -o json",
		Max:     1, Run: runList, Related: []string{"index create", "index verify"},
	}, {
		Use: "index drop <table> <index>", Short: "drop an index, or cancel its build",
		Example: "index drop orders by_status --yes\nindex drop orders by_city --yes",
		Min:     2, Max: 2, Changes: true, Run: runDrop, Related: []string{"index list"},
	}, {
		Use: "index verify <table> <index>", Short: "check an index against all records of its table",
		Example: "index verify orders by_status\nindex verify orders by_status -o json",
		Min:     2, Max: 2, Run: runVerify, Related: []string{"index list"},
	}}
}

func createFlags(f *pflag.FlagSet) {
	f.String("prefix", "", "index only records whose sort keys start with this prefix")
	f.Bool("no_wait", false, "return as soon as the build has started")
}

// describe returns a table and its indexes. It fails unless the table has the records model.
func describe(ctx context.Context, c *cli.Run, a *admin.Admin, table string) (admin.Table, []admin.Index, error) {
	t, err := a.GetTable(ctx, table)
	if err != nil {
		return t, nil, err
	}
	defer c.Session.UseTable(table)()
	if err := c.WrongModel(cli.ModelRecords, t.Envs[setting.ModelName], cli.ExitFailed); err != nil {
		return t, nil, err
	}
	all, err := t.Indexes()
	return t, all, err
}

func named(name string) func(admin.Index) bool {
	return func(x admin.Index) bool { return x.Name == name }
}

func titleOf(table, name string) string {
	return fmt.Sprintf("index %s of table %s", cli.Quoted(name), cli.Quoted(table))
}

// runCreate creates an index. It succeeds if an identical index already exists, so that scripts can be rerun.
func runCreate(ctx context.Context, c *cli.Run) error {
	prefix, err := c.FlagBytes("prefix")
	if err != nil {
		return err
	}
	table, x := c.Text(0), admin.Index{Name: c.Text(1), Paths: c.Texts(2), SortKeyPrefix: string(prefix)}
	_, err = setting.ParseRecordIndex(x)
	if err != nil {
		return &cli.UsageError{Text: err.Error(), Try: "usage: " + cli.Usage(c.Verb)}
	}
	if err := checkDirectionWords(x.Paths); err != nil {
		return err
	}
	title := titleOf(table, x.Name)
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		t, _, err := describe(ctx, c, a, table)
		if err != nil {
			return cli.Plan{}, err
		}
		act := "build the " + title + " on " + strings.Join(x.Paths, ", ")
		return cli.Plan{Act: act, Radius: tables.Radius(ctx, a, t)}, nil
	}
	start := func(ctx context.Context, a *admin.Admin) error {
		return c.Brief(ctx, func(ctx context.Context) error { return a.StartIndex(ctx, table, x) })
	}
	// StartIndex sends no change if the index exists, so a dry run of the whole command would go on to wait.
	return c.ChangeFor(ctx, cli.JobWait, dryrun.Checked(look, start), func(ctx context.Context, a *admin.Admin) error {
		if err := start(ctx, a); err != nil {
			return err
		}
		job := admin.IndexJob(table, x.Name)
		if c.FlagOn("no_wait") {
			return c.Done(cli.SummaryWith(fmt.Sprintf("%s is being built; run job wait %s to wait for it", title, job.Name()),
				"job", job.Name()))
		}
		if err := a.WaitStarted(ctx, job.Kind, job.Object); err != nil {
			return err
		}
		return c.Done(render.Summary{Text: title + " is ready"})
	})
}

// checkDirectionWords detects the SQL keywords "asc" and "desc" in an index's list of field paths, where they
// are probably a mistake.
func checkDirectionWords(paths []string) error {
	for _, path := range paths[1:] {
		if !strings.EqualFold(path, "asc") && !strings.EqualFold(path, "desc") {
			continue
		}
		return cli.Usagef(path + " would be a field name, because every index supports both directions; omit it, or " +
			"write $value." + path + " if you mean a field with that name")
	}
	return nil
}

// runList lists a table's indexes. It shows their definitions even if the build progress cannot be fetched
// from the shards.
func runList(ctx context.Context, c *cli.Run) error {
	table, err := c.TableArgument(0)
	if err != nil {
		return err
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		t, all, err := describe(ctx, c, a, table)
		if err != nil {
			return err
		}
		used := usageOf(ctx, c, a, t.ID)
		ctx, cancel := context.WithTimeout(ctx, optionalreply.Timeout(ctx, c.Session.Timeout, admin.ProbeTimeout))
		defer cancel()
		c.Columns("index", "paths", "prefix", "state", "percent", "bytes", "reads")
		var notes []string
		for _, x := range all {
			state, percent := "ready", any(100)
			if j, err := a.Job(ctx, admin.JobIndex, admin.IndexJob(table, x.Name).Object); err != nil {
				state, percent = "unknown", nil
				notes = []string{
					"cannot get the build progress from a shard: " + err.Error(),
				}
			} else if j != nil {
				state, percent = j.State, cli.PercentCell(j.Percent)
			}
			c.Row(x.Name, strings.Join(x.Paths, " "), cli.OrNil(x.SortKeyPrefix), state, percent,
				used.sizes[x.Name], used.reads[x.Name])
		}
		if used.buildsWait {
			notes = append(notes,
				"the build is waiting for disk space, because a replica has less than twice "+
					"replica.disk_low_water free; run node disk to see the disks")
		}
		return c.DoneWithNotes(render.Summary{Text: plural.Count(c.Shown(len(all)), "index")}, notes)
	})
}

func runDrop(ctx context.Context, c *cli.Run) error {
	table, name := c.Text(0), c.Text(1)
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		_, all, err := describe(ctx, c, a, table)
		if err == nil && !slices.ContainsFunc(all, named(name)) {
			err = &cli.Refusal{Code: "NO_INDEX", Exit: cli.ExitNotFound, What: c.Verb + ": there is no " + titleOf(table, name), Try: "index list " + cli.AsWord(table)}
		}
		return cli.Plan{Act: "drop the " + titleOf(table, name), Radius: "queries that need it will fail", Object: name}, err
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.DropIndex(ctx, table, name); err != nil {
			return err
		}
		return c.Done(render.Summary{Text: "OK"})
	})
}

// runVerify checks an index against its table. This reads the whole table, so the timeout applies to each
// request rather than to the command.
func runVerify(ctx context.Context, c *cli.Run) error {
	defer c.Session.UseTable(c.Text(0))()
	t, err := c.Session.CurrentTable(ctx)
	if err := cmp.Or(err, needName(c)); err != nil {
		return err
	}
	r, err := toolapi.Of(t).VerifyIndex(ctx, c.Text(1))
	if err != nil {
		return c.BlameModel(ctx, cli.ModelRecords, err)
	}
	c.Columns("indexed", "missing", "unused", "stale")
	c.Row(r.Indexed, r.Missing, r.Unused, r.Stale)
	switch {
	case r.Missing > 0:
		return incomplete(c, r)
	case r.Stale > 0:
		return &cli.Refusal{
			Code: "STALE_ENTRIES", Exit: cli.ExitFailed, Try: rebuildIndex,
			What:  fmt.Sprintf("%s: the index has stale entries (%d), which belong to no record", c.Verb, r.Stale),
			Cause: "queries skip these entries, but counts may include them",
		}
	}
	return c.Done(render.Summary{Text: "the index contains every record that it should"})
}

const rebuildIndex = "rebuild the index with index drop and index create"

func needName(c *cli.Run) error {
	if c.Text(1) == "" {
		return cli.Usagef("the index name is empty; run index list to see the names")
	}
	return nil
}

func incomplete(c *cli.Run, r toolapi.IndexReport) error {
	examples := cli.Mapped(r.Examples, func(m query.Record) string {
		return cli.Quoted(string(m.HashKey)) + " : " + cli.Quoted(string(m.SortKey))
	})
	return &cli.Refusal{
		Code: "INCOMPLETE", Exit: cli.ExitFailed, What: c.Verb + ": the index is missing " +
			plural.Count(r.Missing, "record"),
		Cause: "including " + strings.Join(examples, ", "), Try: rebuildIndex,
	}
}
